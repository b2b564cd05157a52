// What a migration and a shard tell each other about a stream that is copied from the old broker.

import { Buffer } from 'node:buffer'
import { viewOf } from '../bytes/view.ts'
import { readU64, writeU64 } from './chunk.ts'
import type { PublishingId } from './publishing-id.ts'

/** It stands in the place of the props of a Record.streamPublish. */
export interface CopyHead {
  /** Undefined: the stream is no copy any more, and takes the messages as new ones. */
  readonly place: { readonly offset: number; readonly time: number } | undefined
  /** Some of its messages have a filter value. */
  readonly hasFilter: boolean
}

export function encodeCopyHead({ hasFilter, place }: CopyHead): Buffer {
  const bytes = Buffer.alloc(18)
  bytes[0] = Number(hasFilter)
  bytes[1] = Number(place !== undefined)
  writeU64(viewOf(bytes), 2, place?.offset ?? 0)
  writeU64(viewOf(bytes), 10, place?.time ?? 0)
  return bytes
}

export function readCopyHead(bytes: Buffer, at: number): CopyHead {
  const view = viewOf(bytes)
  const place = { offset: readU64(view, at + 2), time: readU64(view, at + 10) }
  return { hasFilter: bytes[at] === 1, place: bytes[at + 1] === 1 ? place : undefined }
}

/** What was published here, in the form of Record.streamPublish. */
export interface HeldBatch {
  readonly kind: 'batch'
  readonly id: number
  readonly reference: string
  readonly head: Uint8Array
  readonly body: Uint8Array
}

/**
 * - `sequence`: a publisher wants the last publishing id of its name.
 * - `place`: a reader needs the copy to be where the old broker is now, and the stored offset of its name.
 */
export interface HeldQuestion {
  readonly kind: 'sequence' | 'place'
  readonly id: number
  readonly name: string | undefined
}

/** What a client here waits for until the old broker has answered. */
export type Held = HeldBatch | HeldQuestion

export interface Relayed {
  readonly id: number
  readonly isRefused?: boolean
  readonly sequence?: PublishingId | undefined
}

export interface Tracking {
  readonly offsets: readonly (readonly [name: string, offset: number])[]
  readonly sequences: readonly (readonly [reference: string, sequence: PublishingId])[]
}
