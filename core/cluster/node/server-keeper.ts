// Asks the leaders of all streams how the nats-server of this node takes part, and ends it if it does not. It is then
// started again (core/cluster/nats/nats-server.ts).

import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../../shared/log.ts'
import { registryGroup } from '../../../shared/placement.ts'
import type { NatsServer, NatsServerParts } from '../nats/nats-server.ts'
import { signalNatsServer } from '../nats/nats-server.ts'
import { worstState } from '../nats/server-state.ts'
import { findNode } from '../rules/member-list.ts'
import type { Membership } from '../rules/membership.ts'
import type { ClusterPlan } from './cluster-plan.ts'
import type { FreeSpaceWatch } from './free-space-watch.ts'
import type { Replication } from './replication.ts'
import { RouteWatch } from './route-watch.ts'
import { ServerWatch } from './server-watch.ts'

export interface KeeperParts {
  readonly plan: ClusterPlan
  readonly nats: NatsServerParts
  readonly natsServer: NatsServer
  readonly log: Log
  readonly replications: readonly Replication[]
  readonly membership: Membership
  readonly freeSpace: FreeSpaceWatch
}

const lookMs = 1000

export class ServerKeeper {
  readonly routes: RouteWatch = new RouteWatch()
  private readonly parts: KeeperParts
  private readonly server: ServerWatch

  constructor(parts: KeeperParts) {
    this.parts = parts
    this.server = new ServerWatch(findNode(parts.plan.members, parts.plan.own.name)?.number ?? 0)
  }

  get isCurrent(): boolean {
    return this.server.isCurrent
  }

  /** As the leader, such a node would block all publishers, although the other nodes could go on. */
  problem(): string | undefined {
    const isFull = this.parts.freeSpace.isLow && this.server.isLeftBehind
    return isFull ? 'its disk is nearly full, and its nats-server is not in sync' : undefined
  }

  async watch(): Promise<void> {
    const { nats, natsServer, log, membership, freeSpace, replications } = this.parts
    for (;;) {
      const feeds = replications.map(({ feed }) => feed)
      const states = await Promise.all(
        feeds.map(async (feed) => (await feed?.stateOf(nats.name)) ?? 'silent'),
      )
      const now = performance.now()
      const sample = {
        state: worstState(states),
        isConnected: feeds.every((feed) => feed?.isConnected),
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

  private lookAtRoutes(isConnected: boolean, now: number): void {
    const { log, membership, nats, replications } = this.parts
    const others = isConnected ? membership.alive(now) : []
    const heard = (replications[registryGroup] as Replication).takeHeard()
    for (const name of this.routes.look(others, heard, now)) {
      log.warn(
        `node ${name} is up, but nothing comes from its nats-server: check that the two servers can reach each other, this one at ${nats.ownRoute}`,
      )
    }
  }
}
