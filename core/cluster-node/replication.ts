// Keeps the replica of this node up to date: by the feed, or by a snapshot where the feed does not reach.

import { randomInt } from 'node:crypto'
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../shared/log.ts'
import type { Leader } from '../cluster/leader.ts'
import { Member } from '../cluster/member.ts'
import type { MemberList } from '../cluster/member-list.ts'
import { findNode } from '../cluster/member-list.ts'
import { JetStreamFeed } from '../feed/jetstream.ts'
import type { NatsServerParts } from '../feed/nats-server.ts'
import { signalNatsServer } from '../feed/nats-server.ts'
import { removeServers } from '../feed/server-removal.ts'
import { StreamFileSync, streamFolder } from '../feed/stream-file-sync.ts'
import type { ReplicaEvents } from '../replica/replica.ts'
import { Replica } from '../replica/replica.ts'
import { receiveSnapshot, sendSnapshot } from '../replica/snapshot.ts'
import { nodeDisk } from '../store/files/disk.ts'
import type { BlockId } from '../store/format/feed-record.ts'
import { restoredEpoch } from '../store/format/feed-record.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import { readClusterFacts } from './cluster-directory.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import { readFrame, writeFrame } from './frames.ts'
import type { FreeSpaceWatch } from './free-space-watch.ts'
import { ServerWatch } from './server-watch.ts'

export interface ReplicationParts extends ReplicaEvents {
  readonly plan: ClusterPlan
  readonly directory: ClusterDirectory
  readonly nats: NatsServerParts
  readonly log: Log
  readonly onLead: (leader: Leader) => void
  readonly hasMajority: () => boolean
  readonly isOtherServerCurrent: () => boolean
  readonly isDiskStalled: () => boolean
  readonly freeSpace: FreeSpaceWatch
  readonly onDeposed: () => void
  /** The files of the replica are about to be replaced. */
  readonly onCopying: () => void
  /** Connects to a node that sends its replica. */
  readonly openSnapshot: () => Promise<Socket>
}

/** Clients cannot write to the feed, so its checksums need no secret to start from. */
const salt = 0
const retryMs = 1000
/** That is two seconds. Each purge makes nats-server read and write megabytes again, however little it removes. */
const syncsPerPurge = 8

export class Replication {
  /** Undefined until the feed is open, and while a snapshot is received. */
  member: Member | undefined
  readonly server: ServerWatch
  private readonly parts: ReplicationParts
  private readonly number: number
  private replica: Replica
  private feed: JetStreamFeed | undefined
  private knownId: string | undefined

  constructor(parts: ReplicationParts) {
    this.parts = parts
    this.number = findNode(parts.plan.members, parts.plan.own.name)?.number as number
    this.server = new ServerWatch(this.number)
    this.replica = new Replica(nodeDisk, parts.directory.replica, parts)
  }

  get position(): BlockId {
    return this.replica.id
  }

  clusterId(): string | undefined {
    this.knownId ??= readClusterFacts(this.parts.directory.replica)?.clusterId
    return this.knownId
  }

  /** Why this node cannot replicate now. */
  problem(): string | undefined {
    if (this.parts.isDiskStalled()) return 'its disk has stalled'
    if (this.feed?.isConnected !== true) return 'it waits for its nats-server'
    if (this.member === undefined) return 'it needs a copy of the data from the leader'
    const { failure } = this.replica
    if (failure instanceof Error) return `its disk refuses writes (${failure.message})`
    // As the leader, it would block all publishers, although the other nodes could go on.
    const isFull = this.parts.freeSpace.isLow && !this.server.isCurrent
    return isFull ? 'its disk is nearly full, and its nats-server is not in sync' : undefined
  }

  async start(): Promise<void> {
    const { nats, plan, log } = this.parts
    this.feed = await JetStreamFeed.open({
      servers: [`${nats.host}:${nats.port}`],
      user: nats.user,
      password: nats.password,
      name: 'warren',
      // A node that has data never creates the streams: empty ones would hide that they were lost.
      replicas:
        this.position.epoch <= restoredEpoch && plan.members.version === 0
          ? plan.members.nodes.length
          : undefined,
      salt,
      onOffer: (block) => this.member?.onOffer(block),
      onNotice: (notice) => this.member?.onNotice(notice),
      onSlowStart: (reason) => log.warn('the replication log cannot be created yet', { reason }),
    })
    this.follow(this.feed)
    void this.watchServer(this.feed)
  }

  /**
   * The leader calls this now and then. It keeps the feed below `bytesMax`, and has its streams led by
   * `servers`, so that the death of this machine does not cost an election in JetStream too.
   */
  async maintain(servers: readonly string[], bytesMax: number): Promise<void> {
    const bytes = (await this.feed?.placeLeaders(servers)) ?? 0
    if (bytes > bytesMax) this.member?.purgeForMajority()
  }

  /** Takes a step towards one replica of the feed on each member. Returns what is missing, if anything. */
  async resize({ nodes, removed }: MemberList): Promise<string | undefined> {
    if (this.feed === undefined) return this.problem()
    return (
      (await removeServers(this.parts.nats, removed)) ??
      this.feed.resize(nodes.map(({ name }) => name))
    )
  }

  async sendSnapshot(socket: Socket): Promise<void> {
    const { replica, scratch } = this.parts.directory
    await sendSnapshot(replica, this.replica.position, scratch, (part) => writeFrame(socket, part))
    socket.destroySoon()
  }

  stop(): void {
    this.member?.stop()
    this.member = undefined
    this.replica.close()
  }

  private async watchServer(feed: JetStreamFeed): Promise<void> {
    const { nats, log, hasMajority, isOtherServerCurrent, freeSpace } = this.parts
    for (;;) {
      const sample = {
        state: await feed.stateOf(nats.name),
        shouldBeHeard: feed.isConnected && hasMajority(),
        isOtherCurrent: isOtherServerCurrent(),
        isDiskLow: freeSpace.isLow,
        timesDiskFull: freeSpace.timesFull,
      }
      if (this.server.look(sample, performance.now())) {
        log.warn(
          'nats-server has had a full disk or takes no part in replication, so it is ended: check its log, its disk and its port',
          { address: nats.routeAddress },
        )
        signalNatsServer(nats.folder, 'SIGKILL')
      }
      await delay(this.server.isCurrent ? retryMs : retryMs / 4)
    }
  }

  private follow(feed: JetStreamFeed): void {
    const { nats, plan, onLead, onDeposed } = this.parts
    const files = new StreamFileSync(
      feed.streams.map(({ name }) => streamFolder(nats.folder, name)),
    )
    this.member = new Member({
      number: this.number,
      members: () => plan.members.nodes.map(({ number }) => number),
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
      onLeftBehind: () => void this.copyFromLeader(feed),
    })
  }

  private async copyFromLeader(feed: JetStreamFeed): Promise<void> {
    const { directory, log } = this.parts
    this.stop()
    this.parts.onCopying()
    log.info('this node has missed too much, so it copies the data from the leader')
    while (!(await this.tryCopy())) await delay(retryMs)
    this.replica = new Replica(nodeDisk, directory.replica, this.parts)
    log.info('the copy of the data is complete')
    this.follow(feed)
  }

  private async tryCopy(): Promise<boolean> {
    const { directory, log, openSnapshot } = this.parts
    try {
      const socket = await openSnapshot()
      const { replica, scratch } = directory
      await receiveSnapshot(nodeDisk, replica, scratch, () => readFrame(socket)).finally(() =>
        socket.destroy(),
      )
      return true
    } catch (error) {
      log.warn('the data cannot be copied yet', { reason: (error as Error).message })
      return false
    }
  }
}
