// The streams of a feed in memory, with all that goes wrong between a client and a replicated log:
// requests and answers that are lost or late, streams that elect a leader for seconds, replicas that
// lag behind, members that are cut off.

import type {
  AppendAnswer,
  Feed,
  FeedNotice,
  FeedStream,
  StoredRecord,
} from '../../../core/cluster/rules/feed.ts'
import type { FeedBlock } from '../../../core/store/format/feed-record.ts'
import { parseRecord } from '../../../core/store/format/feed-record.ts'
import type { Random } from '../random.ts'
import type { SimProcess, VirtualTime } from './virtual-time.ts'

export const salt = 0x5a17

/** Milliseconds after which an append counts as not answered. */
const answerMs = 250

/** What a process hears from the others. */
export interface Ear {
  readonly process: SimProcess
  onOffer(block: FeedBlock): void
  onNotice(notice: FeedNotice): void
}

class MemoryStream {
  /** Records by sequence number, without those that were purged. */
  readonly records: Map<number, Uint8Array> = new Map()
  first = 1
  last = 0
  /** It has no leader until then. */
  silentTo = 0

  append(bytes: Uint8Array, expected: number | undefined): AppendAnswer {
    if (expected !== undefined && expected !== this.last) {
      return { outcome: 'refused', last: this.last }
    }
    this.last++
    this.records.set(this.last, bytes)
    return { outcome: 'taken', sequence: this.last }
  }

  purge(sequence: number): void {
    for (; this.first < Math.min(sequence, this.last); this.first++) this.records.delete(this.first)
  }
}

export class MemoryFeeds {
  readonly streams: readonly MemoryStream[] = [new MemoryStream(), new MemoryStream()]
  /** Members that are cut off from the streams and from each other. */
  readonly cutOff: Set<number> = new Set()
  readonly ears: Map<number, Ear> = new Map()
  /** How many requests of a thousand get lost or late, as do answers. */
  faults = 10
  private readonly time: VirtualTime
  private readonly random: Random

  constructor(time: VirtualTime, random: Random) {
    this.time = time
    this.random = random
  }

  /** The feed as a member sees it. */
  of(member: number, process: SimProcess): Feed {
    const streams = this.streams.map(
      (stream): FeedStream => ({
        append: (bytes, expected) => this.append(member, process, stream, bytes, expected),
        read: (sequence) => this.read(member, process, stream, sequence),
        purge: (sequence) =>
          new Promise((resolve) => {
            process.after(answerMs, () => resolve(false))
            this.send(member, () => {
              stream.purge(sequence)
              resolve(true)
            })
          }),
      }),
    )
    return { streams, tell: (notice) => this.tell(member, (ear) => ear.onNotice(notice)) }
  }

  private append(
    member: number,
    process: SimProcess,
    stream: MemoryStream,
    bytes: Uint8Array,
    expected: number | undefined,
  ): Promise<AppendAnswer> {
    const record = parseRecord(bytes, salt)
    if (record?.kind === 'block') this.tell(member, (ear) => ear.onOffer(record))
    return new Promise((resolve) => {
      process.after(answerMs, () => resolve({ outcome: 'unknown' }))
      const take = (): void => {
        const answer = stream.append(bytes, expected)
        // A leader may count records that are under way and never arrive.
        const isHasty = answer.outcome === 'refused' && this.isFaulty()
        const told = isHasty ? { ...answer, last: answer.last + this.random.below(3) } : answer
        this.send(member, () => process.after(0, () => resolve(told)))
      }
      this.send(member, () => {
        if (this.time.now >= stream.silentTo) take()
        // What the old leader has accepted may be in the stream when there is a new one.
        else if (this.random.chance(0.1)) this.time.after(stream.silentTo - this.time.now, take)
      })
    })
  }

  private read(
    member: number,
    process: SimProcess,
    stream: MemoryStream,
    sequence: number,
  ): Promise<StoredRecord | undefined> {
    return new Promise((resolve) => {
      process.after(answerMs, () => resolve(undefined))
      this.send(member, () => {
        const lag = this.isFaulty() ? this.random.below(4) : 0
        const at = Math.max(sequence, stream.first)
        const bytes = at > stream.last - lag ? undefined : stream.records.get(at)
        const record = bytes === undefined ? undefined : parseRecord(bytes, salt)
        const found = record === undefined ? undefined : { sequence: at, record }
        this.send(member, () => process.after(0, () => resolve(found)))
      })
    })
  }

  private tell(from: number, what: (ear: Ear) => void): void {
    for (const [member, ear] of this.ears) {
      if (member === from || this.cutOff.has(member)) continue
      this.send(from, () => ear.process.after(0, () => what(ear)))
    }
  }

  /** Something goes to or from a member: mostly at once, sometimes late or never. */
  private send(member: number, arrive: () => void): void {
    if (this.cutOff.has(member)) return
    if (!this.isFaulty()) this.time.after(1, arrive)
    else if (this.random.chance(0.5)) this.time.after(this.random.below(2000), arrive)
  }

  private isFaulty(): boolean {
    return this.random.below(1000) < this.faults
  }
}
