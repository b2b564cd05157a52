// What the sender of a snapshot asks its receiver. A node that was away still has most of its large files, such as
// the older segments of streams. Those that are equal are kept, so they are neither sent nor stored a second time.

import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { BlockId } from '../../store/format/feed-record.ts'

export interface SnapshotSize {
  readonly bytes: number
  /** The receiver needs at least so much free space. */
  readonly roomBytes: number
}

/** `end` is the last byte. */
interface FileRange {
  readonly path: string
  readonly start: number
  readonly end: number
}

/** Each is answered before the next part of the snapshot is sent. */
export type SnapshotQuestion =
  | { readonly ask: 'sizes'; readonly paths: readonly string[] }
  /** The blocks behind `after` will have to be applied to the snapshot. */
  | ({ readonly ask: 'begin'; readonly after: BlockId } & SnapshotSize)
  | ({ readonly ask: 'digest' } & FileRange)
  | { readonly ask: 'keep'; readonly path: string; readonly size: number }

export type Ask = (question: SnapshotQuestion) => Promise<unknown>

export interface SnapshotFile {
  readonly path: string
  readonly size: number
  /** It is less than the size if the file has holes or is compressed. */
  readonly diskBytes: number
}

/** Resolves to whether the receiver keeps its own file, so that this one need not be sent. */
export type TryToKeep = (file: SnapshotFile) => Promise<boolean>

/** A smaller file is sent faster than it is compared. */
const comparedBytesMin = 1024 * 1024
/** Even a slow disk reads this much before the connection is taken for stalled. */
export const digestBytes: number = 32 * 1024 * 1024
const readBytes = 1024 * 1024
const pathsPerQuestion = 500

/** Tells the receiver how large the snapshot is. Only files that it has with the same size will be compared. */
export async function announce(
  folder: string,
  files: readonly SnapshotFile[],
  after: BlockId,
  ask: Ask,
): Promise<TryToKeep> {
  const large = files.filter(({ size }) => size >= comparedBytesMin)
  const alike = new Set<SnapshotFile>()
  for (let at = 0; at < large.length; at += pathsPerQuestion) {
    const batch = large.slice(at, at + pathsPerQuestion)
    const sizes = (await ask({ ask: 'sizes', paths: batch.map(({ path }) => path) })) as number[]
    for (const [index, file] of batch.entries()) if (sizes[index] === file.size) alike.add(file)
  }
  let [bytes, roomBytes] = [0, 0]
  for (const file of files) {
    bytes += file.size
    if (!alike.has(file)) roomBytes += Math.min(file.size, file.diskBytes)
  }
  await ask({ ask: 'begin', after, bytes, roomBytes })
  return async (file) => alike.has(file) && keepIfEqual(folder, file, ask)
}

/**
 * Has the receiver keep its file if that has the bytes which the sender reads. The result is then the same as if they
 * were sent, also if the sender's file changes meanwhile.
 */
async function keepIfEqual(
  folder: string,
  { path, size }: SnapshotFile,
  ask: Ask,
): Promise<boolean> {
  for (let start = 0; start < size; start += digestBytes) {
    const range = { path, start, end: Math.min(size, start + digestBytes) - 1 }
    const [own, other] = await Promise.all([
      digestOf(folder, range),
      ask({ ask: 'digest', ...range }),
    ])
    if (own !== other) return false
  }
  await ask({ ask: 'keep', path, size })
  return true
}

export async function digestOf(folder: string, { path, start, end }: FileRange): Promise<string> {
  const hash = createHash('sha256')
  const options = { start, end, highWaterMark: readBytes }
  for await (const data of createReadStream(join(folder, path), options)) hash.update(data)
  return hash.digest('base64')
}

/** A file that is missing has the size 0. */
export async function sizesOf(folder: string, paths: readonly string[]): Promise<number[]> {
  const found = await Promise.allSettled(paths.map((path) => stat(join(folder, path))))
  return found.map((each) => (each.status === 'fulfilled' ? each.value.size : 0))
}
