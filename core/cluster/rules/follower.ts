// Brings the committed blocks of a feed into a member's own log, in order and without a gap, whoever
// leads. The blocks come straight from the leader most of the time. What is missing is read from the
// streams.
//
// Which blocks are committed is known from the leader, and from the blocks themselves: the first one
// of an epoch says after which block that epoch begins. So what a dead leader has left behind counts
// when the first block of the next one is committed, and not before.

import type { BlockId, FeedBlock, FeedRecord } from '../../store/format/feed-record.ts'
import { isBefore, isSame, restoredEpoch } from '../../store/format/feed-record.ts'
import type { Feed, StoredRecord } from './feed.ts'
import { readSome } from './feed.ts'
import type { PendingBlock, StreamPlace } from './pending-blocks.ts'
import { PendingBlocks } from './pending-blocks.ts'

/** Milliseconds until the streams are read again when they lack a block, or the disk refuses it. */
const retryMs = 20
/**
 * If the leader has changed, all blocks up to its first one are read before any can be written. So many of them take
 * 50 MB, and a copy from the leader is likely to be faster than reading them twice.
 */
const searchedBlocksMax = 250_000

/** A member's own log of a feed. */
export interface ReplicaLog {
  /** The last block in the log. */
  readonly id: BlockId
  /** How much of each stream the log covers (see FeedPlace). */
  readonly seen: readonly number[]
  /** Writes a block behind all others. Throws if the disk refuses; then it is written again. */
  write(block: FeedBlock): void
}

export interface FollowerParts {
  readonly feed: Feed
  readonly log: ReplicaLog
  readonly pause: (ms: number) => Promise<void>
  /** This member leads or tries to, so it has nobody to copy from. */
  readonly isCandidate: () => boolean
  /** Called for each record that was read from a stream. */
  readonly onRead: (record: FeedRecord) => void
  /** Called for each block that is in the log now. */
  readonly onWritten: (id: BlockId) => void
  /**
   * The feed does not lead on from this member's log any more. The member has to be copied from
   * another one.
   */
  readonly onLeftBehind: () => void
}

export class Follower {
  private readonly parts: FollowerParts
  private readonly pending: PendingBlocks
  /** For each stream, the sequence number up to which it is pending or in the log. */
  private readonly read: number[]
  /** The feed is committed up to here, at least. */
  private committed: BlockId
  private writing: boolean
  /** For each stream, the read that is under way in search of a block. */
  private readonly reading: (Promise<readonly StoredRecord[]> | undefined)[] = []
  /** This member can neither follow nor lead (see `onLeftBehind`). */
  isLeftBehind: boolean

  constructor(parts: FollowerParts) {
    this.parts = parts
    this.pending = new PendingBlocks()
    this.read = [...parts.log.seen]
    this.committed = parts.log.id
    this.writing = false
    this.isLeftBehind = false
  }

  /** A block that may be committed later. */
  offer(block: FeedBlock, place?: StreamPlace): void {
    if (isBefore(this.parts.log.id, block.id)) this.pending.put(block, place)
  }

  /** The feed is committed up to the block `id`. */
  onCommitted(id: BlockId): void {
    if (!isBefore(this.committed, id)) return
    this.committed = id
    if (!this.writing) void this.write()
  }

  /** Writes all committed blocks to the log, and waits for those that are missing. */
  private async write(): Promise<void> {
    this.writing = true
    const { log, pause, isCandidate } = this.parts
    while (isBefore(log.id, this.committed) && !this.isLeftBehind) {
      const next = this.next()
      if (next === undefined) {
        if (this.pending.size > searchedBlocksMax && !isCandidate()) this.leaveBehind()
        else await this.search()
        continue
      }
      const block = next.block ?? (await this.fetch(next))
      if (block === undefined || this.isLeftBehind || !this.writeOne(block)) await pause(retryMs)
    }
    this.writing = false
  }

  /** The committed block that comes next in the log; undefined if it is not known yet. */
  private next(): PendingBlock | undefined {
    const { id } = this.parts.log
    let { epoch } = this.committed
    while (epoch !== id.epoch) {
      const first = this.pending.get(epoch, 1)
      if (first?.after === undefined) return undefined
      const { after } = first
      if (isSame(after, id)) return first
      if (isBefore(after, id) || after.epoch === restoredEpoch) {
        this.leaveBehind()
        return undefined
      }
      epoch = after.epoch
    }
    return this.pending.get(id.epoch, id.number + 1)
  }

  /** Reads a block whose place is known. */
  private async fetch({ place }: PendingBlock): Promise<FeedBlock | undefined> {
    if (place === undefined) return undefined
    const { stream, sequence } = place
    const found = await this.parts.feed.streams[stream]?.read(sequence)
    if (found !== undefined && found.sequence > sequence) this.leaveBehind()
    const record = found?.sequence === sequence ? found.record : undefined
    return record?.kind === 'block' ? record : undefined
  }

  /**
   * Reads on in the streams, until there is something new or it is time to ask again. A stream that has
   * nothing, or does not answer, must not slow down the reading of the other.
   */
  private search(): Promise<void> {
    const { feed, pause } = this.parts
    return new Promise((resolve) => {
      void pause(retryMs).then(resolve)
      for (const stream of feed.streams.keys()) {
        void this.readAhead(stream).then((found) => {
          if (found.length > 0 || this.next() !== undefined) resolve()
        })
      }
    })
  }

  private readAhead(stream: number): Promise<readonly StoredRecord[]> {
    this.reading[stream] ??= this.readOn(stream).finally(() => {
      this.reading[stream] = undefined
    })
    return this.reading[stream]
  }

  private writeOne(block: FeedBlock): boolean {
    const { log } = this.parts
    try {
      log.write(block)
    } catch {
      return false
    }
    this.pending.remove(block.id)
    for (const [stream, seen] of block.seen.entries()) {
      this.read[stream] = Math.max(this.read[stream] as number, seen)
    }
    this.parts.onWritten(block.id)
    return true
  }

  private leaveBehind(): void {
    if (this.isLeftBehind) return
    this.isLeftBehind = true
    this.parts.onLeftBehind()
  }

  /** Reads the next records of a stream, up to the sequence number `to`. */
  async readOn(stream: number, to?: number): Promise<readonly StoredRecord[]> {
    const from = (this.read[stream] as number) + 1
    const found = await readSome(
      this.parts.feed.streams[stream] as Feed['streams'][number],
      from,
      to,
    )
    const first = found[0]
    if (first === undefined) return []
    // Only what all members have is removed from a stream. The log may have gone on meanwhile.
    if (first.sequence > from && (this.read[stream] as number) < first.sequence - 1) {
      this.leaveBehind()
      return []
    }
    for (const { sequence, record } of found) {
      this.parts.onRead(record)
      if (record.kind === 'block') this.offer(record, { stream, sequence })
      this.read[stream] = Math.max(this.read[stream] as number, sequence)
    }
    return found
  }

  /** The sequence number up to which a stream was read. */
  readTo(stream: number): number {
    return this.read[stream] as number
  }

  /** The last block that the streams hold of all leaders, as far as they were read. */
  lastBlock(): BlockId {
    const { id } = this.parts.log
    const epoch = this.pending.lastEpoch(id.epoch)
    return this.pending.endOf(epoch === 0 ? id : { epoch, number: 0 })
  }
}
