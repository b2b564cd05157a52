// The connections of one leader to the leaders of the other groups of shards: one for each pair of shards, and those
// of the gateways that run beside the registry. Of two groups, the one with the higher number connects.

import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../../shared/log.ts'
import { groupOfShard, registryShard, shardsOfGroup } from '../../../shared/placement.ts'
import { until } from '../../node/supervisor/until.ts'
import { SessionJournal } from '../failover/session-journal.ts'
import type { BrokerPurpose } from './broker-mail.ts'
import { readFrame, writeFrame } from './frames.ts'
import type { Leaders } from './gateway-uplinks.ts'
import { GatewayUplinks } from './gateway-uplinks.ts'
import type { PeerRequest } from './node-links.ts'
import { PeerConnection } from './peer-connection.ts'

/** The other groups, as a leader needs them. */
export interface PeerLeaders extends Leaders {
  /** Opens a link to whichever node leads a group, or is about to. */
  openPeer(group: number, request: PeerRequest): Promise<Socket>
  /** Has a link closed when the group gets a leader with a later epoch. */
  closeAfter(group: number, epoch: number, link: Socket): void
}

export interface OtherLeadersParts {
  readonly group: number
  readonly groups: number
  readonly shards: number
  readonly epoch: number
  readonly leaders: PeerLeaders
  readonly log: Log
  /** Connects with the broker of this node. */
  readonly open: (purpose: BrokerPurpose) => Socket
  /** Resolves to false if the shards have had a registry with a later epoch. */
  readonly admitRegistry: (epoch: number) => Promise<boolean>
}

const retryMs = 20
const lookMs = 50
/** How long a leader that hands over waits for the others to have their answers. */
const leaveMs = 500
/** A takeover is over within this time, even if JetStream has to elect a leader. */
const warningMs = 15_000

export class OtherLeaders {
  private readonly parts: OtherLeadersParts
  private readonly peers: PeerConnection[] = []
  private readonly timer: NodeJS.Timeout = setInterval(() => this.warnOfMissing(), warningMs)
  private readonly absenceTimer: NodeJS.Timeout = setInterval(() => this.lookForAbsent(), lookMs)
  private isClosed = false

  constructor(parts: OtherLeadersParts) {
    const { group, groups, shards, open } = parts
    this.parts = parts
    for (const shard of shardsOfGroup(group, groups, shards)) {
      for (let peer = 0; peer < shards; peer++) {
        const other = groupOfShard(peer, groups)
        if (other === group) continue
        const connection = new PeerConnection(shard, peer, open({ purpose: 'peer', shard, peer }))
        this.peers.push(connection)
        if (other < group) void this.stayConnected(connection)
      }
    }
  }

  async accept({ from, to, epoch }: PeerRequest, link: Socket): Promise<void> {
    const { leaders, groups } = this.parts
    const connection = this.peers.find(({ shard, peer }) => shard === to && peer === from)
    await writeFrame(link, this.parts.epoch)
    if (connection === undefined || epoch < connection.epoch || this.isClosed)
      throw new Error('one of the two leaders has been replaced')
    leaders.closeAfter(groupOfShard(from, groups), epoch, link)
    await connection.use(link, epoch)
  }

  /** Connects a gateway of the broker with the other leaders, for as long as it runs. */
  addGateway(gateway: number, name: string): void {
    const { groups, leaders, open, shards } = this.parts
    const socket = open({ purpose: 'ownGateway', gateway })
    const uplinks = new GatewayUplinks({
      name,
      socket,
      leaders,
      shards,
      groups: Array.from({ length: groups - 1 }, (_, index) => index + 1),
      createJournal: () => new SessionJournal({ shards, groups, isBesideRegistry: true }, () => {}),
    })
    socket.once('end', () => uplinks.close()).once('close', () => uplinks.close())
  }

  /** Resolves when the other leaders keep their messages for the next one, and have the answers to all before. */
  async leave(): Promise<void> {
    for (const peer of this.peers) peer.leave()
    await until(() => this.peers.every(({ isQuiet }) => isQuiet), leaveMs)
  }

  close(): void {
    this.isClosed = true
    clearInterval(this.timer)
    clearInterval(this.absenceTimer)
    for (const peer of this.peers) peer.drop()
  }

  private lookForAbsent(): void {
    const { groups, leaders } = this.parts
    for (const connection of this.peers)
      if (leaders.isAbsent(groupOfShard(connection.peer, groups))) connection.beginAbsence()
  }

  private warnOfMissing(): void {
    const { groups, log } = this.parts
    const missing = this.peers.filter(({ downSince }) => performance.now() - downSince >= warningMs)
    for (const group of new Set(missing.map(({ peer }) => groupOfShard(peer, groups))))
      log.warn(
        `there is no link to the leader of shard group ${group}, so messages for its queues wait`,
      )
  }

  private async stayConnected(connection: PeerConnection): Promise<void> {
    while (!this.isClosed) await this.connect(connection).catch(() => delay(retryMs))
  }

  private async connect(connection: PeerConnection): Promise<void> {
    const { leaders, groups, admitRegistry } = this.parts
    const { shard: from, peer: to } = connection
    const request = { purpose: 'peer', from, to, epoch: this.parts.epoch } as const
    const link = await leaders.openPeer(groupOfShard(to, groups), request)
    try {
      const epoch = await readFrame<number>(link)
      const isAdmitted = to !== registryShard || (await admitRegistry(epoch))
      if (!isAdmitted || this.isClosed) throw new Error('one of the two leaders has been replaced')
      await connection.use(link, epoch)
    } finally {
      link.destroySoon()
    }
  }
}
