// How the records of the bus are written to a socket, for a gateway in a process of its own (see
// bridge.ts).
//
//   stream = item item ...        item = Int32 words [ bytes ]
//
// The words are those of the record in the ring, in the byte order of the machine. Behind a record
// with an entry, the bytes of the entry follow (their sizes are in the words). Where they lie means
// nothing to the other process: it takes new room for them, and writes slab, offset and extents
// anew. In place of the number of extents, an entry has the word `repeat`, which is usually 0. In a
// delivery it may be n, if the entry is to be kept under that number, or -n, if no bytes follow
// since they are those that were kept (see repeated-entries.ts). Three items exist only here:
//   shard    [1] shard: the records that follow are for, or from, this shard
//   meta     [1] size: so many bytes follow, the msgpack of a BridgeMeta
//   release  [1] 0: the entries that were kept for this shard are not needed any more
// The core begins with the size (4 bytes) and the msgpack of a BridgeStart.

import type { CounterUpdate } from '../statistics/counter-copy.ts'
import type { BatchQuestion } from '../stream/chunk-batch.ts'
import { pack, unpack } from './control.ts'
import type { GatewayMail, ThreadReport } from './mail.ts'
import {
  askEntryAt,
  deliverEntryAt,
  forwardEntryAt,
  publishEntryAt,
  Record,
  streamPublishEntryAt,
} from './wire.ts'

/** The types of those three items. Their numbers are greater than those of `Record`. */
export const BridgeItem = { release: 253, shard: 254, meta: 255 } as const
export const bridgeItemWords = 2
/** Where `repeat` is among the words of an entry. */
export const repeatAt = 6

/** What the core tells a gateway's process before anything else. */
export interface BridgeStart {
  readonly gateway: number
  readonly name: string
  readonly protocols: readonly string[]
  readonly shards: number
  /** How large the arena of the process is. It is address space, as in the core, and not yet memory. */
  readonly arenaBytes: number
  /** In a cluster: how far its time of day is ahead of `monotonicNow`. Each heartbeat corrects it. */
  readonly wallOffset?: number
  readonly settings: unknown
}

/** What the two processes tell each other besides records. */
export type BridgeMeta =
  /** Core -> gateway: `NodeWord.alarms` has changed. */
  | { readonly meta: 'alarms'; readonly alarms: number }
  /** Core -> gateway, in a cluster: the process is to end unless this comes again within `ms`. */
  | { readonly meta: 'heartbeat'; readonly ms: number; readonly wallOffset: number }
  /** Gateway -> core, once it has had a heartbeat: the process does not hang. */
  | { readonly meta: 'alive' }
  /** Gateway -> core: deliveries may have a `repeat`. */
  | { readonly meta: 'keepsEntries' }
  /** To the leader of a cluster: asks how much of the feed it has applied. */
  | { readonly meta: 'askPosition' }
  /** Its answer, which the gateway itself does not get. */
  | { readonly meta: 'position'; readonly epoch: number; readonly number: number }
  /** To the leader of a cluster: a gateway's request `streamRead`. */
  | {
      readonly meta: 'askBatch'
      readonly shard: number
      readonly request: number
      readonly question: BatchQuestion
    }
  /** The msgpack of its reply. */
  | {
      readonly meta: 'batch'
      readonly shard: number
      readonly request: number
      readonly reply: Uint8Array
    }
  /** To the leader of a shard group: asks what has changed in the counters of its shards. */
  | { readonly meta: 'askCounters'; readonly group: number; readonly told: number }
  | ({ readonly meta: 'counters' } & CounterUpdate)
  /** Between two shards: the sender is about to hand over, so the other one is to keep its messages for the next leader. */
  | { readonly meta: 'leaving' }
  /** The answer. No messages or requests follow it. */
  | { readonly meta: 'holding' }
  /** A shard to the registry, first on each link: msgpack of the op `describeTopology`, with what the shard has. */
  | { readonly meta: 'topologyRequest'; readonly op: Uint8Array }
  /** Core -> gateway: mail of the main thread. */
  | { readonly meta: 'mail'; readonly mail: GatewayMail }
  /** Gateway -> core: a report to the main thread. */
  | { readonly meta: 'report'; readonly report: ThreadReport }

/** The index at which the entry's words begin in a record of this type; 0 if it has no entry. */
export function entryAt(type: number): number {
  if (type === Record.publish) return publishEntryAt
  if (type === Record.streamPublish) return streamPublishEntryAt
  if (type === Record.forward) return forwardEntryAt
  if (type === Record.ask) return askEntryAt
  return type === Record.deliver || type === Record.got || type === Record.returned
    ? deliverEntryAt
    : 0
}

/** The bytes that the core sends first. */
export function encodeBridgeStart(start: BridgeStart): Buffer {
  const payload = pack(start)
  const size = Buffer.alloc(4)
  size.writeUInt32LE(payload.length)
  return Buffer.concat([size, payload])
}

/** The start, and the rest of `bytes` behind it. Undefined if the start is not complete yet. */
export function decodeBridgeStart(
  bytes: Buffer,
): { readonly start: BridgeStart; readonly rest: Buffer } | undefined {
  if (bytes.length < 4) return undefined
  const end = 4 + bytes.readUInt32LE(0)
  if (bytes.length < end) return undefined
  return { start: unpack<BridgeStart>(bytes.subarray(4, end)), rest: bytes.subarray(end) }
}

/** A gateway's process ends with this code when the heartbeats of its node have stopped (EX_TEMPFAIL of sysexits.h). */
export const silentNodeExitCode = 75
