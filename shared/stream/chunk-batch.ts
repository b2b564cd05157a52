// How a node of a cluster reads a stream without having its files: it asks the leader where to begin, and then for
// one batch of chunks after the other. The leader remembers nothing, so its successor can answer as well.

import { Buffer } from 'node:buffer'
import type { StreamEnd } from './chunk.ts'
import type { LogFiles, OffsetSpec, Place } from './log-cursor.ts'
import { isAtEnd, isSystemError, LogCursor } from './log-cursor.ts'
import type { ReadWindow } from './read-window.ts'

export interface BatchQuestion {
  /** The id of the stream's queue. */
  readonly stream: number
  readonly from: OffsetSpec | Place
  readonly end: StreamEnd
}

export interface ChunkBatch {
  readonly failure?: undefined
  /** Whole chunks, as they lie in the files. For an OffsetSpec there are none. */
  readonly chunks: Uint8Array
  /** Where the reader goes on. */
  readonly next: Place
  /** The position of damage that `next` has passed. There are no chunks then. */
  readonly damageAt?: number | undefined
}

export type BatchAnswer = ChunkBatch | { readonly failure: string; readonly code?: unknown }

/** Confirms and deliveries wait behind a batch. Only a single chunk makes it larger. */
export const batchBytesMax: number = 256 * 1024

export function readBatch(
  files: LogFiles,
  window: ReadWindow,
  folder: string,
  { from, end }: BatchQuestion,
): BatchAnswer {
  const cursor = new LogCursor(files, folder)
  try {
    cursor.attach(from, end)
    if (from.kind === 'place') return readOn(cursor, window, end)
    return { chunks: Buffer.alloc(0), next: cursor.place() }
  } catch (error) {
    if (!isSystemError(error)) throw error
    return { failure: error.message, code: 'code' in error ? error.code : undefined }
  } finally {
    cursor.close()
  }
}

function readOn(cursor: LogCursor, window: ReadWindow, end: StreamEnd): BatchAnswer {
  let chunks = Buffer.allocUnsafe(batchBytesMax)
  let size = 0
  while (cursor.look(end, window) === 'chunk') {
    const more = cursor.header.size()
    if (size > 0 && size + more > batchBytesMax) break
    const at = window.find(cursor.fd, cursor.position, more, cursor.limit(end))
    if (at < 0) break
    if (more > batchBytesMax) chunks = Buffer.allocUnsafe(more)
    size += window.bytes.copy(chunks, size, at, at + more)
    cursor.pass()
  }
  if (size > 0 || isAtEnd(cursor.place(), end))
    return { chunks: chunks.subarray(0, size), next: cursor.place() }
  const damageAt = cursor.position
  if (!cursor.skipDamage(end)) return { failure: `the leader finds no chunk at ${damageAt}` }
  return { chunks: Buffer.alloc(0), next: cursor.place(), damageAt }
}
