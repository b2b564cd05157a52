// One queue on the old broker gets the messages for all subscribers here that have no queue there: those with QoS 0,
// clean sessions and bridges. Each message comes once, and is routed among them here.

import { migrationTag } from '../../../../shared/links/migration.ts'
import { longField } from '../../../../shared/message/value.ts'
import { registryShard } from '../../../../shared/placement.ts'
import { isOfLocalSession } from '../../../../shared/topology/topology.ts'
import { declareIfMissing, deleteQueue, durableQueue } from '../../ends/broker-client.ts'
import type { Attempt } from '../../runtime/attempt.ts'
import type { Transform } from '../../runtime/ends.ts'
import { routeTo } from '../../runtime/transforms.ts'
import type { Control } from '../control.ts'
import type { Joint } from '../joint.ts'
import type { Leg } from '../legs.ts'
import { pathOf } from '../old/old-broker.ts'
import { bindingKeyOf, filtersOf, restoreDots, unpackForm } from './topics.ts'

const queue = `${migrationTag}.mqtt`
/** It outlasts a restart of either broker, but not a migration that is given up. */
const declaration = durableQueue(queue, [['x-expires', longField(3_600_000)]])
const lookMs = 1000
/** A filter stays bound for so long after its last subscriber, who may just be reconnecting. */
const lingerMs = 30_000

export class Feed {
  private readonly joint: Joint
  private readonly control: Control
  private readonly exchange: string
  /** The filters that are bound, each with the time when it was last wanted. */
  private readonly filters: Map<string, number> = new Map()
  private readonly dotted: Set<string> = new Set()
  private leg: Leg | undefined
  private isClosed = false

  constructor(joint: Joint, control: Control) {
    this.joint = joint
    this.control = control
    this.exchange = joint.host.settings['mqtt.exchange']
  }

  async follow(): Promise<void> {
    await this.look()
    const { old, vhost } = this.joint
    if ((await old.find(pathOf('queues', vhost.name, queue))) !== undefined) this.start()
    this.joint.repeat(lookMs, () => this.look())
  }

  /** Resolves when the old broker routes by these filters. */
  async want(filters: readonly string[]): Promise<void> {
    if (this.isClosed || filters.length === 0) return
    const fresh = filters.filter((filter) => !this.filters.has(filter))
    for (const filter of filters) this.filters.set(filter, this.joint.host.now())
    for (const filter of fresh) if (filter.includes('.')) this.dotted.add(filter)
    // Requests take turns, so this also waits for those that an earlier call has made.
    const declared = this.control.inTurn(async (client) => {
      if (fresh.length > 0) await declareIfMissing(client, declaration)
    })
    await Promise.all([declared, this.bind('queueBind', fresh.map(bindingKeyOf))])
    this.start()
  }

  /** The messages that are still to come. */
  async left(): Promise<number> {
    const { leg } = this
    if (leg === undefined) return 0
    return ((await this.control.look(queue))?.messages ?? 0) + (leg.isQuiet() ? 0 : 1)
  }

  async close(): Promise<void> {
    this.isClosed = true
    await this.leg?.stop()
    this.leg = undefined
    await this.control.inTurn((client) => deleteQueue(client, queue))
  }

  private start(): void {
    if (this.isClosed) return
    this.leg ??= this.joint.legs.start('subscribers of MQTT', 'fetched', (attempt) =>
      this.open(attempt),
    )
  }

  private async open(attempt: Attempt): Promise<void> {
    const { dotted, joint } = this
    const there = await joint.connectThere(attempt)
    if ((await this.control.look(queue)) === undefined) {
      await there.declare(declaration)
      await this.bind('queueBind', [...this.filters.keys()].map(bindingKeyOf))
    }
    const here = await joint.connectHere(attempt, 'subscribers')
    const ackMode = 'on-confirm'
    const withDots: Transform = (message) => {
      restoreDots(message, dotted, joint.host.wall())
      return true
    }
    attempt.forward(
      await there.openSource({ queue, tag: migrationTag, prefetch: 2000, ackMode, arguments: [] }),
      await here.openDestination({ ackMode, queue: undefined }),
      { ackMode, transforms: [unpackForm, withDots, routeTo(this.exchange, undefined)] },
    )
  }

  private async look(): Promise<void> {
    const { filters, joint } = this
    const exchange = joint.vhost.exchanges.get(this.exchange)?.id
    if (this.isClosed || exchange === undefined) return
    const op = { op: 'subscriptionFilters', exchange, version: 0 } as const
    const direct = await joint.ask<'subscriptionFilters'>(registryShard, op)
    const queued = [...joint.vhost.queues.values()].filter(isOfLocalSession).flatMap(filtersOf)
    const since = joint.host.now() - lingerMs
    await this.want([...direct.filters, ...queued])
    const gone = [...filters].filter(([, at]) => at < since).map(([filter]) => filter)
    if (gone.length === 0) return
    for (const filter of gone) {
      filters.delete(filter)
      this.dotted.delete(filter)
    }
    const keys = new Set(gone.map(bindingKeyOf))
    await this.bind('queueUnbind', keys.difference(new Set(filters.keys().map(bindingKeyOf))))
  }

  private bind(op: 'queueBind' | 'queueUnbind', keys: Iterable<string>): Promise<unknown> {
    const { control, exchange } = this
    return Promise.all(
      [...new Set(keys)].map((routingKey) =>
        control.declare({ op, queue, exchange, routingKey, arguments: [] }),
      ),
    )
  }
}
