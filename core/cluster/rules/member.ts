// One member of a cluster, as far as one feed is concerned: it follows whoever leads, and can take the
// lead itself. Who should try is decided elsewhere; it is safe for any number of members at any time.

import type { BlockId, FeedBlock, FeedRecord } from '../../store/format/feed-record.ts'
import { epochOf, isBefore } from '../../store/format/feed-record.ts'
import type { Feed, FeedNotice } from './feed.ts'
import type { Candidate } from './fence.ts'
import { takeLead } from './fence.ts'
import type { ReplicaLog } from './follower.ts'
import { Follower } from './follower.ts'
import { isLater, Leader } from './leader.ts'

/** More than there are members. An epoch is a multiple of this plus the number of its leader. */
const memberSpan = 64

/** Milliseconds between two syncs of the log, and between two notices if nothing happens. */
const beatMs = 250

export interface SyncedLog extends ReplicaLog {
  /** Syncs what was written, now or soon. Returns how much of each stream is covered by what is synced. */
  sync(): readonly number[]
}

export interface MemberParts {
  /** The number of this member, from 1 to 63, and those of all members. */
  readonly number: number
  readonly members: () => readonly number[]
  readonly feed: Feed
  readonly log: SyncedLog
  /** Makes the engine's own copy of the streams durable up to `seen`, now or soon. Returns how far it is. */
  readonly syncEngine?: (seen: readonly number[]) => readonly number[]
  /** The leader purges the streams once in so many syncs of its log. */
  readonly syncsPerPurge: number
  /** A secret of the cluster, from which checksums start. */
  readonly salt: number
  readonly pause: (ms: number) => Promise<void>
  /** A random whole number of 32 bits. */
  readonly random: () => number
  /** This member leads, and its log has all that was ever committed. */
  readonly onLead: (leader: Leader) => void
  /** This member does not lead any more. What it had added may be committed or not. */
  readonly onDeposed: () => void
  /** So many groups of ops that were added are safe. */
  readonly onCommitted: (groups: number) => void
  /** See FollowerParts. */
  readonly onLeftBehind: () => void
  /** See FenceParts. */
  readonly onFeedLost: () => void
}

export class Member {
  private readonly parts: MemberParts
  private readonly follower: Follower
  private candidate: Candidate | undefined
  private leader: Leader | undefined
  /** The highest epoch that this member has heard of. */
  private epoch: number
  /** How much of each stream every member has synced. */
  private readonly synced: Map<number, readonly number[]>
  private readonly purged: number[]
  private stopped: boolean

  constructor(parts: MemberParts) {
    const { feed, log, pause, onLeftBehind } = parts
    this.parts = parts
    this.follower = new Follower({
      feed,
      log,
      pause,
      isCandidate: () => this.candidate !== undefined,
      onRead: (record) => this.onRead(record),
      onWritten: (id) => this.onWritten(id),
      onLeftBehind,
    })
    this.candidate = undefined
    this.leader = undefined
    this.epoch = log.id.epoch
    this.synced = new Map()
    this.purged = feed.streams.map(() => 0)
    this.stopped = false
    void this.beat()
  }

  /** Tries to take the lead. False if another member is there first: then it may try again later. */
  async lead(): Promise<boolean> {
    if (this.candidate !== undefined || this.follower.isLeftBehind) return false
    const { feed, log, salt, pause, random, number, onFeedLost } = this.parts
    const epoch = (Math.floor(this.epoch / memberSpan) + 1) * memberSpan + number
    const candidate = { epoch, nonce: random(), isBeaten: false }
    this.candidate = candidate
    const { follower } = this
    const lead = await takeLead({ feed, log, salt, pause, follower, onFeedLost }, candidate)
    if (lead === undefined || follower.isLeftBehind) {
      this.candidate = undefined
      return false
    }
    this.leader = new Leader(
      {
        feed,
        salt,
        pause,
        onCommitted: (block, groups) => this.onCommitted(block, groups),
        onEnd: (later) => this.onEnd(later),
      },
      lead,
    )
    return true
  }

  /** The epoch in which this member leads or tries to; 0 if it follows. */
  get ownEpoch(): number {
    return this.candidate?.epoch ?? 0
  }

  /** Gives up the lead, or the attempt to take it. */
  resign(): void {
    if (this.candidate !== undefined) this.hearOf(this.candidate.epoch + 1)
  }

  /** Grows whenever the slowest member of a stream has synced more of it. */
  get syncedByAll(): number {
    return this.purged.reduce((sum, _, index) => sum + Math.min(...this.syncedOf(index)), 0)
  }

  /** Removes what the leader and a majority have. The other members are left behind. */
  purgeForMajority(): void {
    const { members, number } = this.parts
    this.purge((all) => {
      const ofMajority = all.toSorted((a, b) => b - a)[all.length >> 1] as number
      return Math.min(ofMajority, all[members().indexOf(number)] as number)
    })
  }

  stop(): void {
    this.stopped = true
    this.resign()
  }

  /** A block that its leader is about to append. */
  onOffer(block: FeedBlock): void {
    this.follower.offer(block)
  }

  onNotice(notice: FeedNotice): void {
    if (notice.about === 'synced') this.synced.set(notice.member, notice.seen)
    else {
      this.hearOf(notice.id.epoch)
      this.follower.onCommitted(notice.id)
    }
  }

  private onRead(record: FeedRecord): void {
    if (this.candidate !== undefined && isLater(record, this.candidate)) {
      this.candidate.isBeaten = true
    }
    this.hearOf(epochOf(record))
  }

  private hearOf(epoch: number): void {
    this.epoch = Math.max(this.epoch, epoch)
    if (this.candidate === undefined || epoch <= this.candidate.epoch) return
    this.candidate.isBeaten = true
    this.leader?.end(epoch)
  }

  private onCommitted(block: FeedBlock, groups: number): void {
    this.follower.offer(block)
    this.follower.onCommitted(block.id)
    this.parts.feed.tell({ about: 'committed', id: block.id })
    if (groups > 0) this.parts.onCommitted(groups)
  }

  /** The first block of an epoch in the log means that all before it is there too. */
  private onWritten(id: BlockId): void {
    if (id.number === 1 && id.epoch === this.leader?.lead.epoch) this.parts.onLead(this.leader)
  }

  private onEnd(later: number): void {
    this.leader = undefined
    this.candidate = undefined
    this.hearOf(later)
    this.parts.onDeposed()
  }

  private async beat(): Promise<void> {
    const { log, feed, pause, number, syncEngine, syncsPerPurge } = this.parts
    for (let syncs = 1; !this.stopped; syncs++) {
      await pause(beatMs)
      if (this.stopped) return
      const inLog = log.sync()
      const seen = syncEngine?.(inLog) ?? inLog
      feed.tell({ about: 'synced', member: number, seen })
      this.synced.set(number, seen)
      // The leader removes from the streams what all members have on their disks.
      if (syncs % syncsPerPurge === 0) this.purge((all) => Math.min(...all))
      if (
        this.leader !== undefined &&
        !isBefore(log.id, { epoch: this.leader.lead.epoch, number: 1 })
      )
        feed.tell({ about: 'committed', id: log.id })
    }
  }

  private syncedOf(stream: number): number[] {
    return this.parts.members().map((each) => this.synced.get(each)?.[stream] ?? 0)
  }

  /** `choose` gets how far each member has synced a stream, and says how much of it goes. */
  private purge(choose: (synced: number[]) => number): void {
    if (this.leader === undefined) return
    for (const [index, stream] of this.parts.feed.streams.entries()) {
      const least = choose(this.syncedOf(index))
      if (least <= (this.purged[index] as number)) continue
      void stream.purge(least).then((isDone) => {
        if (isDone) this.purged[index] = least
      })
    }
  }
}
