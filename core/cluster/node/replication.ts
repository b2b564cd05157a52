// Keeps this node's replica of a group of shards up to date: by the feed, or by a snapshot where the feed does not reach.

import { randomInt } from 'node:crypto'
import type { Socket } from 'node:net'
import { addAbortSignal } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { backoffMs } from '../../../shared/backoff.ts'
import type { Log } from '../../../shared/log.ts'
import type { LoadedConfig } from '../../node/config/load.ts'
import { isNoSpace, nodeDisk } from '../../store/files/disk.ts'
import { freeBytes } from '../../store/files/free-space.ts'
import { Trash, withTrash } from '../../store/files/trash.ts'
import type { BlockId } from '../../store/format/feed-record.ts'
import { restoredEpoch } from '../../store/format/feed-record.ts'
import { JetStreamFeed } from '../nats/jetstream.ts'
import type { NatsServerParts } from '../nats/nats-server.ts'
import { loginTo } from '../nats/nats-server.ts'
import { StreamFileSync, streamFolder } from '../nats/stream-file-sync.ts'
import { feedName } from '../nats/stream-placement.ts'
import type { ReplicaEvents } from '../replica/replica.ts'
import { Replica } from '../replica/replica.ts'
import type { SnapshotPart } from '../replica/snapshot.ts'
import { receiveSnapshot, sendSnapshot } from '../replica/snapshot.ts'
import type { EpochEnds } from '../rules/epoch-ends.ts'
import type { Leader } from '../rules/leader.ts'
import { Member } from '../rules/member.ts'
import { findNode, holdersOf, namedNodes } from '../rules/member-list.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { ConditionTimer } from './condition-timer.ts'
import { CopyProgress } from './copy-progress.ts'
import { readFrame, writeFrame } from './frames.ts'

export interface ReplicationParts extends ReplicaEvents {
  readonly group: number
  readonly plan: ClusterPlan
  readonly loaded: LoadedConfig
  readonly directory: ClusterDirectory
  readonly nats: NatsServerParts
  readonly log: Log
  readonly onLead: (leader: Leader) => void
  readonly onDeposed: () => void
  readonly onFatal: (text: string) => void
  /** The files of the replica are about to be replaced. */
  readonly onCopying: () => void
  /** Connects to a node that sends its replica. */
  readonly openSnapshot: () => Promise<Socket>
}

/** Clients cannot write to the feed, so its checksums need no secret to start from. */
const salt = 0
const retryMs = 1000
/** A copy that finds no room may have filled the disk and burdened the leader, so the pauses double within these bounds. */
const noRoomMs = 10_000
const noRoomMaxMs = 300_000
/** That is two seconds. Each purge makes nats-server read and write megabytes again, however little it removes. */
const syncsPerPurge = 8
const snapshotStallMs = 60_000
/** During a disk alarm, the feed is not kept for a member that has taken nothing of it for so long. */
const memberStallMs = 20_000
/** A feed of this size is no reason for an alarm, and spares a node that restarts a copy of the data. */
const smallFeedBytes: number = 32 * 1024 * 1024

export class Replication {
  /** Undefined until the feed is open, and while a snapshot is received. */
  member: Member | undefined
  feed: JetStreamFeed | undefined
  private readonly parts: ReplicationParts
  private readonly number: number
  private replica: Replica
  /** How the copy of the data from the leader stands, while one is needed. */
  private copying: { readonly status: string } | undefined
  /** Aborted when the node no longer holds the group. */
  private readonly holding: AbortController = new AbortController()
  /** Resolves when no copy is under way. */
  private copied: Promise<void> = Promise.resolve()
  private snapshotsUnderWay = 0
  private syncedByAll = 0
  private readonly stall: ConditionTimer = new ConditionTimer(2000)

  constructor(parts: ReplicationParts) {
    this.parts = parts
    this.number = findNode(parts.plan.members, parts.plan.own.name)?.number as number
    this.replica = this.openReplica()
  }

  get position(): BlockId {
    return this.replica.id
  }

  get epochEnds(): EpochEnds {
    return this.replica.position.ends ?? []
  }

  /** Why this node cannot replicate now. */
  problem(): string | undefined {
    if (this.feed?.isConnected !== true) return 'it waits for its nats-server'
    if (this.member === undefined)
      return this.copying?.status ?? 'it needs a copy of the data from the leader'
    const { failure } = this.replica
    return failure instanceof Error ? `its disk refuses writes (${failure.message})` : undefined
  }

  async start(): Promise<void> {
    const { nats, plan, loaded, log, group } = this.parts
    const feed = await JetStreamFeed.open({
      login: loginTo(nats),
      name: feedName(group),
      // A node that has data never creates the streams: empty ones would hide that they were lost.
      mayCreate: this.position.epoch <= restoredEpoch && plan.members.version === 0,
      salt,
      members: () => this.memberNumbers(),
      acceptsCompression: loaded.config['cluster.compression'],
      onOffer: (block) => this.member?.onOffer(block),
      onNotice: (notice) => this.member?.onNotice(notice),
      onSlowStart: (reason) => log.warn('the replication log cannot be opened yet', { reason }),
    })
    this.feed = feed
    this.follow(feed)
  }

  /**
   * The leader calls this now and then. It keeps the feed below `bytesMax`, and has its streams led by
   * `servers`, so that the death of this machine does not cost an election in JetStream too.
   */
  async maintain(
    servers: readonly string[],
    bytesMax: number,
    hasDiskAlarm = false,
  ): Promise<void> {
    // Consumers cannot free the space of the feed, so it would block the publishers until that member is back.
    const isKeptInVain = this.isMemberStalled() && hasDiskAlarm
    const bytes = (await this.feed?.placeLeaders(servers)) ?? 0
    if (bytes > bytesMax || (isKeptInVain && bytes > smallFeedBytes))
      this.member?.purgeForMajority()
  }

  private isMemberStalled(): boolean {
    const synced = this.member?.syncedByAll ?? 0
    const isStill = synced === this.syncedByAll && this.snapshotsUnderWay === 0
    this.syncedByAll = synced
    return this.stall.observe(isStill, performance.now()) > memberStallMs
  }

  async sendSnapshot(socket: Socket): Promise<void> {
    const { replica, scratch } = this.parts.directory
    closeIfStalled(socket)
    const send = (part: SnapshotPart) => writeFrame(socket, part)
    const ask = (part: SnapshotPart) => send(part).then(() => readFrame(socket))
    this.snapshotsUnderWay++
    try {
      await sendSnapshot(replica, this.replica, scratch, send, ask)
    } finally {
      this.snapshotsUnderWay--
    }
    socket.destroySoon()
  }

  stop(): Promise<void> {
    this.member?.stop()
    this.member = undefined
    return this.replica.closeInBackground()
  }

  /** Ends for good. Resolves when nothing writes to the folder of the replica any more. */
  async close(): Promise<void> {
    this.holding.abort()
    this.feed?.close()
    await this.copied
    await this.stop()
  }

  private memberNumbers(): number[] {
    const { plan, group } = this.parts
    return namedNodes(plan.members, holdersOf(plan.members, group)).map(({ number }) => number)
  }

  private openReplica(): Replica {
    const { replica, scratch } = this.parts.directory
    const trash = new Trash(scratch, this.parts.log)
    const disk = withTrash(nodeDisk, scratch, (path) => trash.remove(path))
    return new Replica(disk, replica, this.parts)
  }

  private follow(feed: JetStreamFeed): void {
    const { nats, onLead, onDeposed, onFatal } = this.parts
    if (this.holding.signal.aborted) return feed.close()
    const files = new StreamFileSync(
      feed.streams.map(({ name }) => streamFolder(nats.folder, name)),
      (error) => onFatal(`the replication log cannot be synced to disk: ${String(error)}`),
    )
    this.member = new Member({
      number: this.number,
      members: () => this.memberNumbers(),
      feed,
      log: this.replica,
      syncEngine: (seen) => files.sync(seen),
      syncsPerPurge,
      salt,
      pause: delay,
      random: () => randomInt(2 ** 32) | 0,
      onLead,
      onDeposed,
      // The broker goes on when its writes are in the local files too, which the replica reports.
      onCommitted: () => {},
      onLeftBehind: () => {
        this.copied = this.copyFromLeader(feed)
      },
      onFeedLost: () =>
        onFatal(
          'the replication log ends before what this node has read of it, so the nats-servers have lost their data: stop all nodes, run `warren backup` on the one with the latest data, and restore the cluster from that backup',
        ),
    })
  }

  private async copyFromLeader(feed: JetStreamFeed): Promise<void> {
    const { log } = this.parts
    const stopped = this.stop()
    this.parts.onCopying()
    log.info(
      this.position.epoch === 0
        ? 'this node copies the data from the leader'
        : 'this node has missed too much, so it copies the data from the leader',
    )
    await stopped
    await this.copyUntilDone()
    this.follow(feed)
  }

  private async copyUntilDone(): Promise<void> {
    const { directory, log } = this.parts
    const { signal } = this.holding
    const pause = (ms: number) =>
      delay(ms, undefined, { signal }).catch((error) => {
        if (!signal.aborted) throw error
      })
    for (let pauses = 0, isFirst = true; !signal.aborted; isFirst = false) {
      try {
        return await this.copy()
      } catch (error) {
        const reason = (error as Error).message
        if (isNoSpace(error)) {
          const pauseMs = backoffMs(noRoomMs, pauses++, noRoomMaxMs)
          this.copying = { status: `its disk has no room for a copy of the data (${reason})` }
          log.warn(
            `the disk has no room for a copy of the data beside the old one: make room, or if all other nodes are in sync, stop this one, remove ${directory.replica} and start it again`,
            { reason, pauseMs },
          )
          await pause(pauseMs)
        } else {
          // A node that has just started has not heard the leader yet, which is no cause for a warning.
          log[isFirst ? 'info' : 'warn']('the data cannot be copied yet', { reason })
          await pause(retryMs)
        }
      }
    }
  }

  private async copy(): Promise<void> {
    const { replica, scratch } = this.parts.directory
    const socket = addAbortSignal(this.holding.signal, await this.parts.openSnapshot())
    closeIfStalled(socket)
    const source = {
      receive: () => readFrame<SnapshotPart>(socket),
      answer: (value: unknown) => writeFrame(socket, value),
    }
    const progress = new CopyProgress(this.parts.log, () => freeBytes(scratch))
    this.copying = progress
    try {
      await receiveSnapshot(nodeDisk, replica, scratch, source, progress)
    } finally {
      this.copying = undefined
      socket.destroy()
    }
    this.replica = this.openReplica()
    this.parts.log.info('the copy of the data is complete', progress.amounts)
  }
}

/** Pings may go on while a firewall drops the packets of this one connection. */
function closeIfStalled(socket: Socket): void {
  socket.setTimeout(snapshotStallMs, () => socket.destroy())
}
