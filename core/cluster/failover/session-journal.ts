// Stands between a gateway and the shards of whichever nodes lead. To the gateway, a takeover is only a pause.

import { randomBytes } from 'node:crypto'
import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import type { ThreadReport } from '../../../shared/bus/mail.ts'
import { connectionRefusal } from '../../../shared/errors.ts'
import {
  groupOfShard,
  placeQueue,
  registryGroup,
  registryShard,
  shardsOfGroup,
} from '../../../shared/placement.ts'
import { generatedName, namePrefixOf } from '../../model/topology/names.ts'
import { ItemReader, ItemWriter } from './bridge-items.ts'
import { GroupJournal } from './group-journal.ts'
import type { Declaration } from './shard-journal.ts'

export interface JournalPlan {
  /** How many shards the cluster has, and how many groups of them. */
  readonly shards: number
  readonly groups: number
  /**
   * The gateway is one of the registry's leader, such as that for HTTP. It needs no journal for the registry's
   * group, and no new leader waits for it.
   */
  readonly isBesideRegistry?: boolean
}

export class SessionJournal {
  readonly toGateway: ItemWriter = new ItemWriter()
  readonly fromGateway: ItemReader
  /** By their numbers. */
  readonly groups: Map<number, GroupJournal> = new Map()

  constructor(plan: JournalPlan, onReport: (report: ThreadReport) => void) {
    const { groups, toGateway } = this
    const onRegistry = () => groups.get(registryGroup)?.shards.get(registryShard)?.open
    const groupOf = (shard: number) => groups.get(groupOfShard(shard, plan.groups))
    for (let group = plan.isBesideRegistry ? 1 : 0; group < plan.groups; group++) {
      const journal = new GroupJournal({
        shards: shardsOfGroup(group, plan.groups, plan.shards),
        isAwaited: plan.isBesideRegistry !== true,
        toGateway,
        close: (connection, reason) => this.close(connection, reason),
        isAbsent: (shard) => groupOf(shard)?.isAbsent === true,
        findDetour: () => groups.values().find(({ isAbsent }) => !isAbsent)?.detour,
        withLocalPlace: (op, vhost) => this.withLocalPlace(op, vhost, plan),
        onLastConsumerEnded: (connection, queue) =>
          onRegistry()?.forgetIfAutoDelete(connection, queue),
        onAlarms: () => this.tellAlarms(),
        onProgress: () => this.proceed(),
      })
      groups.set(group, journal)
    }
    const onMeta = (meta: BridgeMeta): void => {
      if (meta.meta === 'report') onReport(meta.report)
      else if (meta.meta === 'askCounters') groups.get(meta.group)?.askLeader(meta)
    }
    this.fromGateway = new ItemReader({
      onRecord: (shard, type, record) => groupOf(shard)?.onGatewayRecord(shard, type, record),
      onControl: (shard, _, request, payload) =>
        groupOf(shard)?.onGatewayRequest(shard, request, payload),
      onMeta,
    })
  }

  /** The other shards must hear of a connection only when the registry has let it keep its exclusive queues. */
  private proceed(): void {
    const registry = this.groups.get(registryGroup)
    for (const group of this.groups.values())
      if (group === registry || registry?.hasCheckedConnections !== false) group.proceed()
  }

  private withLocalPlace(op: Declaration, vhost: string, plan: JournalPlan): Declaration {
    const localShards = [...this.groups.values()].flatMap(({ isLocal, shards }) =>
      isLocal ? [...shards.keys()] : [],
    )
    if (plan.groups === 1 || localShards.length === 0) return op
    if (op.queue !== '') return { ...op, localShards }
    // If the name gives the shard, the messages of other nodes find the queue without a detour.
    for (;;) {
      const serverName = generatedName(namePrefixOf(op.arguments), randomBytes)
      if (localShards.includes(placeQueue(vhost, serverName, plan.shards)))
        return { ...op, serverName }
    }
  }

  private tellAlarms(): void {
    let alarms = 0
    for (const group of this.groups.values()) alarms |= group.alarms
    this.toGateway.meta({ meta: 'alarms', alarms })
  }

  /** The gateway ignores all later answers for the connection, and closes it on the shards. */
  private close(connection: number, reason: string): void {
    const shards = [...this.groups.values()].flatMap((group) => [...group.shards.values()])
    if (shards.every(({ open }) => !open.connections.has(connection))) return
    for (const shard of shards) shard.cutOff(connection)
    const error = connectionRefusal('ended', 'CONNECTION_FORCED', reason)
    shards[0]?.tellGateway({ event: 'connectionClosed', connection, error })
  }
}
