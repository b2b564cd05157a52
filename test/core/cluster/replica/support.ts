// A disk that does not sync, and blocks for the tests of replicas.

import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { FileOp } from '../../../../core/cluster/replica/file-op.ts'
import { encodeOp, wordsOfOp } from '../../../../core/cluster/replica/file-op.ts'
import type { ReplicaEvents } from '../../../../core/cluster/replica/replica.ts'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import type { FeedBlock } from '../../../../core/store/format/feed-record.ts'
import { buildBlock } from '../../../../core/store/format/feed-record.ts'

export const fastDisk: Disk = {
  ...nodeDisk,
  sync: () => {},
  syncFolder: () => {},
  makeFolder: (path) => void mkdirSync(path, { recursive: true }),
}
export const events: ReplicaEvents = { onApplied: () => {}, onBroken: () => {} }

export function blockOf(number: number, ops: readonly FileOp[]): FeedBlock {
  const groups = ops.map((op) => {
    const words = new Int32Array(wordsOfOp(op))
    encodeOp(op, words)
    return words
  })
  return buildBlock(0, { id: { epoch: 1, number }, seen: [number, 0], after: undefined }, groups)
}

export function blocksOfThree(ops: readonly FileOp[]): FeedBlock[] {
  const blocks: FeedBlock[] = []
  for (let at = 0; at < ops.length; at += 3)
    blocks.push(blockOf(blocks.length + 1, ops.slice(at, at + 3)))
  return blocks
}

export function contentOf(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()
  return names.map((name) =>
    statSync(join(folder, name)).isFile()
      ? `${name} ${crc32(readFileSync(join(folder, name)))}`
      : name,
  )
}
