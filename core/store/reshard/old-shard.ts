// Reads what waits in one shard of a stopped node, as a start would find it, and changes nothing. Like a start, it
// holds the messages of the log in memory, and those of segments only as bits.

import { basename } from 'node:path'
import { joinWords } from '../../../shared/bytes/words.ts'
import type { Disk } from '../files/disk.ts'
import type { BlockReader } from '../format/block-reader.ts'
import type { MessageKeeper } from '../format/entry-keeper.ts'
import { MessageParts } from '../format/message-parts.ts'
import {
  entryBytes,
  inParts,
  Op,
  targetCountOf,
  targetWordsOf,
  timedTargetWords,
} from '../format/wal-format.ts'
import { levelKey, queueOfKey } from '../format/wal-queue.ts'
import { Replay } from '../recovery/replay.ts'
import type { ReplayQueue } from '../recovery/replay-queue.ts'
import { replayShard } from '../recovery/shard-check.ts'
import type { StoredSegment } from '../segments/segment-reader.ts'
import { eachBlock } from '../segments/segment-reader.ts'
import { refuseDamage, refuseUnknown, refusingFindings } from './refusals.ts'

/** An enqueue op at `words[w..]`, whose targets begin at `end`. It is valid only during the call that gets it. */
export interface Message {
  readonly words: Int32Array
  readonly w: number
  readonly end: number
  /** The bytes of a large message. */
  readonly parts: readonly Buffer[]
}

/** A message in one queue. */
export interface Target {
  readonly queue: number
  readonly position: number
  /** 0 for never. */
  readonly expiresAt: number
  /** See DeliveryHistory. */
  readonly history: number
  readonly annotation: Uint8Array | undefined
}

export type OnMessage = (message: Message, targets: readonly Target[]) => void

/** With the targets that its op has. */
export function copyOf({ words, w, end, parts }: Message): Message {
  return {
    words: words.slice(w, w + ((words[w] as number) >>> 8)),
    w: 0,
    end: end - w,
    parts: parts.length === 0 ? parts : [Buffer.concat(parts)],
  }
}

export class OldShard {
  private readonly disk: Disk
  private readonly salt: number
  private readonly logged = new LoggedMessages()
  private readonly replay: Replay
  private readonly isQueue: (id: number) => boolean
  private readonly segments: readonly StoredSegment[]

  /** `ids` are all that may have messages here. Throws if the log is damaged. */
  constructor(
    disk: Disk,
    folder: string,
    salt: number,
    ids: readonly number[],
    isQueue: (id: number) => boolean,
  ) {
    this.isQueue = isQueue
    this.disk = disk
    this.salt = salt
    this.replay = new Replay(this.logged, ids)
    this.segments = replayShard(disk, folder, salt, this.replay, refusingFindings) ?? []
    const { unknownOp } = this.replay
    if (unknownOp !== undefined)
      refuseUnknown(`the log of ${basename(folder)} has a record of type ${unknownOp}`)
  }

  get isTracked(): boolean {
    return this.replay.isTracked
  }

  /** Each priority level that has had messages, with the id of its queue. */
  levels(): (readonly [queue: number, level: ReplayQueue])[] {
    return Array.from(this.replay.queues, ([key, level]) => [queueOfKey(key), level])
  }

  /** The segments that a start would move aside, since their queues are gone without a trace. */
  straySegments(): string[] {
    const { deleted, unknown } = this.replay
    const isStray = ({ runs }: StoredSegment): boolean =>
      runs.every(({ queue }) => unknown.has(queue)) && runs.some(({ queue }) => !deleted.has(queue))
    return this.segments.filter(isStray).map(({ path }) => path)
  }

  /** Passes on each message once, in the order of each queue. `onRead` gets the size of each segment. */
  read(onMessage: OnMessage, onRead: (bytes: number) => void): void {
    for (const segment of this.segments) {
      this.readSegment(segment, onMessage)
      onRead(segment.size)
    }
    for (const [row, { message }] of this.logged.rows) {
      const targets = this.targetsOf(message, (_, level, position) => level.rowAt(position) === row)
      onMessage(message, targets)
    }
  }

  private readSegment(segment: StoredSegment, onMessage: OnMessage): void {
    const collected = new MessageParts()
    // A crash may have left a segment together with its rewritten form, so a message is taken only once.
    const take = (queue: number, level: ReplayQueue, position: number): boolean =>
      !this.isLeftOver(queue) && level.stored.remove(position)
    const onBlock = (block: BlockReader): void => {
      const { words } = block
      for (let w = block.opsFrom(); w < block.opsTo(); w += (words[w] as number) >>> 8) {
        const type = (words[w] as number) & 255
        if (type === Op.part) collected.add(words, block.bytes, w)
        else if (type === Op.enqueue) {
          const isLarge = ((words[w + 1] as number) & inParts) !== 0
          const parts = isLarge ? collected.last(entryBytes(words, w)) : []
          if (parts === undefined) refuseDamage(`a message in ${segment.path} lacks a part`)
          const message = messageAt(words, w, parts)
          onMessage(message, this.targetsOf(message, take))
          collected.truncate(0)
        } else if (type !== Op.run && type !== Op.expiries)
          refuseUnknown(`${segment.path} has a record of type ${type}`)
      }
    }
    eachBlock(this.disk, segment, this.salt, onBlock, (at, bytes) =>
      refuseDamage(`${segment.path} at ${at}: ${bytes} bytes are damaged`),
    )
  }

  /** Segments keep the records of an exchange that has ceased to delay, and of ids that are not needed any more. */
  private isLeftOver(id: number): boolean {
    return this.replay.isForgotten(id) && !this.isQueue(id)
  }

  private targetsOf(
    { words, w, end }: Message,
    waits: (queue: number, level: ReplayQueue, position: number) => boolean,
  ): Target[] {
    const targets: Target[] = []
    const each = targetWordsOf(words[w + 1] as number)
    for (let t = end; t < w + ((words[w] as number) >>> 8); t += each) {
      const queue = words[t] as number
      const position = joinWords(words[t + 1] as number, words[t + 2] as number)
      const level = this.replay.queues.get(levelKey(queue, position))
      if (level === undefined || !waits(queue, level, position)) continue
      const isTimed = each === timedTargetWords
      targets.push({
        queue,
        position,
        expiresAt: isTimed ? joinWords(words[t + 3] as number, words[t + 4] as number) : 0,
        history: level.history.get(position),
        annotation: level.annotations.get(position),
      })
    }
    return targets
  }
}

function messageAt(words: Int32Array, w: number, parts: readonly Buffer[]): Message {
  const flags = words[w + 1] as number
  const end = w + ((words[w] as number) >>> 8) - targetCountOf(flags) * targetWordsOf(flags)
  return { words, w, end, parts }
}

/** The messages of the log that are not settled, in the order of the log. */
class LoggedMessages implements MessageKeeper {
  readonly rows = new Map<number, { readonly message: Message; holds: number }>()
  private next = 0

  keep(words: Int32Array, w: number, source: Buffer | Buffer[]): number {
    const message = copyOf(messageAt(words, w, Array.isArray(source) ? source : []))
    this.rows.set(this.next, { message, holds: 1 })
    return this.next++
  }

  hold(row: number): void {
    const kept = this.rows.get(row)
    if (kept !== undefined) kept.holds++
  }

  release(row: number): void {
    const kept = this.rows.get(row)
    if (kept !== undefined && --kept.holds === 0) this.rows.delete(row)
  }
}
