// Asks the leaders of all streams how the nats-server of this node takes part, and ends it if it does not. It is then
// started again (core/cluster/nats/nats-server.ts).

import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../../shared/log.ts'
import type { JetStreamFeed } from '../nats/jetstream.ts'
import { NatsConnection } from '../nats/nats-connection.ts'
import { NatsRequests } from '../nats/nats-requests.ts'
import type { NatsServer, NatsServerParts } from '../nats/nats-server.ts'
import { loginTo, signalNatsServer } from '../nats/nats-server.ts'
import { worstState } from '../nats/server-state.ts'
import { isMoving } from '../rules/member-list.ts'
import type { Membership } from '../rules/membership.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import type { FreeSpaceWatch } from './free-space-watch.ts'
import { RouteWatch } from './route-watch.ts'
import { ServerWatch } from './server-watch.ts'
import type { ShardGroup } from './shard-group.ts'

export interface KeeperParts {
  readonly plan: ClusterPlan
  readonly nats: NatsServerParts
  readonly natsServer: NatsServer
  readonly log: Log
  readonly groups: readonly ShardGroup[]
  readonly membership: Membership
  readonly freeSpace: FreeSpaceWatch
}

const lookMs = 1000
const beatSubject = 'warren-beats'

export class ServerKeeper {
  readonly routes: RouteWatch = new RouteWatch()
  /** For what belongs to no group of this node. */
  readonly requests: NatsRequests
  private readonly connection: NatsConnection
  /** The nodes whose beats have come since the last look. */
  private readonly heard: Set<string> = new Set()
  private readonly parts: KeeperParts
  private readonly server: ServerWatch

  constructor(parts: KeeperParts) {
    this.parts = parts
    this.server = new ServerWatch(parts.nats.number)
    this.connection = new NatsConnection(loginTo(parts.nats))
    this.connection.subscribe(beatSubject, ({ data }) => this.heard.add(data.toString()))
    this.requests = new NatsRequests(this.connection)
  }

  get isCurrent(): boolean {
    return this.server.isCurrent
  }

  problem(): string | undefined {
    if (this.connection.openSince === undefined) return 'it waits for its nats-server'
    // As the leader, such a node would block all publishers, although the other nodes could go on.
    const isFull = this.parts.freeSpace.isLow && this.server.isLeftBehind
    return isFull ? 'its disk is nearly full, and its nats-server is not in sync' : undefined
  }

  async watch(): Promise<void> {
    const { nats, natsServer, log, membership, freeSpace } = this.parts
    for (;;) {
      const feeds = this.tellingFeeds(performance.now())
      const isOpen = this.connection.openSince !== undefined
      this.connection.publish(beatSubject, nats.name)
      const states = await Promise.all(
        feeds.map(async (feed) => (await feed?.stateOf(nats.name)) ?? 'silent'),
      )
      const now = performance.now()
      const sample = {
        state: isOpen ? worstState(states) : 'silent',
        isConnected: isOpen && feeds.every((feed) => feed?.isConnected),
        hasMajority: membership.hasMajority(now),
        isAdopted: natsServer.isAdopted,
        isOtherCurrent: membership.alive(now).some((other) => other.isServerCurrent),
        lacksRoom: freeSpace.lacksRoom,
        timesDiskFull: freeSpace.timesFull,
      }
      if (this.server.look(sample, now)) {
        log.warn(
          'nats-server has had a full disk or takes no part in replication, so it is ended: check its log, its disk and its port',
          { address: nats.routeAddress },
        )
        signalNatsServer(nats.folder, 'SIGKILL')
      }
      this.lookAtRoutes(sample.isConnected, now)
      await delay(this.isCurrent ? lookMs : lookMs / 4)
    }
  }

  /** A stream tells nothing about a server that may not have it, or while its other servers are down. */
  private tellingFeeds(now: number): (JetStreamFeed | undefined)[] {
    const { groups, plan, membership } = this.parts
    return groups.flatMap((each, group) => {
      const isStopped = membership.hasMajority(now) && !each.membership.hasHolderMajority(now)
      const tells = each.held && !isStopped && !isMoving(plan.members, group, plan.own.name)
      return tells ? [each.held?.replication.feed] : []
    })
  }

  private lookAtRoutes(isConnected: boolean, now: number): void {
    const { log, membership, nats } = this.parts
    const others = isConnected ? membership.alive(now) : []
    const unrouted = this.routes.look(others, this.heard, now)
    this.heard.clear()
    for (const name of unrouted) {
      log.warn(
        `node ${name} is up, but nothing comes from its nats-server: check that the two servers can reach each other, this one at ${nats.ownRoute}`,
      )
    }
  }
}
