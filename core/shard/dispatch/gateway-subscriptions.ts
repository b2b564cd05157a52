// Subscriptions of gateway threads. Each thread subscribes once for all its MQTT clients with QoS
// 0, so that a message crosses the bus once even if 10,000 clients want it. A subscription is bound
// to topic filters. It exists on every shard, so that no message has to be forwarded for it, and is
// not listed among the declared queues.

import type { ControlOp, RequestId } from '../../../shared/bus/control.ts'
import { wholeGateway } from '../../../shared/bus/control.ts'
import { topicFilterArgument, topicToRoutingKey } from '../../../shared/message/native-part.ts'
import { EMPTY_TABLE, textField } from '../../../shared/message/value.ts'
import { TextMap } from '../../../shared/text-map.ts'
import { plainSettings } from '../../../shared/topology/effective-settings.ts'
import type { BindingRecord, QueueRecord, VhostRecord } from '../../../shared/topology/records.ts'
import { Block, Consumer } from '../../model/queue/consumer.ts'
import type { MessageQueue } from '../../model/queue/message-queue.ts'
import { topicFilterOf } from '../../model/routing/key-tables.ts'
import type { GatewayEnd } from '../state/connections.ts'
import { ShardChannel, ShardConnection } from '../state/connections.ts'
import type { QueueFactory } from '../state/queue-factory.ts'
import { replyIdMin } from '../state/queue-table.ts'
import type { Brake } from '../state/route-cache.ts'
import type { ShardState } from '../state/shard-state.ts'
import { Broadcasts } from './broadcasts.ts'

type Op<K extends ControlOp['op']> = Extract<ControlOp, { op: K }>
type SubscriptionOp = Op<
  | 'openSubscription'
  | 'bindSubscription'
  | 'unbindSubscription'
  | 'subscriptionWritten'
  | 'subscriptionFilters'
>

/**
 * A gateway has to wait before it publishes more to its own subscription while this many messages
 * wait there, beside those in the ring.
 */
const backlogMax = 20_000

/** Other gateways do not wait. If their messages fill the queue, the oldest are dropped. */
const subscriptionSettings = { ...plainSettings, lengthMax: 5 * backlogMax }

/** One gateway's subscription on this shard. */
export class GatewaySubscription {
  readonly end: GatewayEnd
  readonly consumer: Consumer
  readonly record: QueueRecord
  readonly broadcasts: Broadcasts
  private readonly queue: MessageQueue
  private readonly bindings: TextMap<BindingRecord>
  private readonly brake: Brake

  constructor(
    end: GatewayEnd,
    queue: MessageQueue,
    consumer: Consumer,
    record: QueueRecord,
    broadcasts: Broadcasts,
  ) {
    this.end = end
    this.queue = queue
    this.consumer = consumer
    this.record = record
    this.broadcasts = broadcasts
    this.bindings = new TextMap()
    this.brake = {
      subscribers: 0,
      holdsUp: (gateway) =>
        gateway === end && queue.readyCount() >= backlogMax && this.waitOrGiveUp(),
    }
  }

  /** The brake for messages with this routing key. */
  brakeFor(key: string): Brake {
    const { brake, broadcasts } = this
    const subscribers = broadcasts.subscribersOf(key)
    if (subscribers === 0) return brake
    return {
      subscribers,
      holdsUp: (gateway) =>
        broadcasts.unwritten.isFull ? this.waitOrGiveUp() : brake.holdsUp(gateway),
      onSent: (bodySize) => broadcasts.onSent(subscribers, bodySize),
    }
  }

  /**
   * Returns whether publishers wait for the gateway, which is behind. One that leaves can no longer say that it has
   * caught up, so it gets no further messages instead.
   */
  private waitOrGiveUp(): boolean {
    if (!this.end.isLeaving) return true
    this.queue.consumers.block(this.consumer, Block.takeover)
    return false
  }

  bind(exchange: string, filter: string): void {
    const key = `${exchange.length}:${exchange}${filter}`
    const source = this.record.vhost.exchanges.get(exchange)
    const old = this.bindings.get(key)
    // An exchange that was deleted and declared again has a new routing table.
    if (source === undefined || (old !== undefined && old.source === source)) return
    const binding: BindingRecord = {
      source,
      destination: this.record,
      routingKey: topicToRoutingKey(filter),
      arguments: [[topicFilterArgument, textField(filter)]],
      identity: '',
    }
    source.table.add(binding)
    if (old !== undefined) this.record.inbound.delete(old)
    this.record.inbound.add(binding)
    this.bindings.set(key, binding)
  }

  unbind(exchange: string, filter: string): void {
    const key = `${exchange.length}:${exchange}${filter}`
    const binding = this.bindings.get(key)
    if (binding === undefined) return
    binding.source.table.remove(binding)
    this.record.inbound.delete(binding)
    this.bindings.delete(key)
  }

  filtersAt(exchange: number): string[] {
    return [...this.bindings.values()]
      .filter(({ source }) => source.id === exchange)
      .flatMap((binding) => topicFilterOf(binding.arguments) ?? [])
  }

  destroy(): void {
    for (const binding of this.bindings.values()) binding.source.table.remove(binding)
    this.bindings.clear()
    this.broadcasts.unwritten.stopTimer()
    this.queue.removeConsumer(this.consumer)
    this.queue.destroy()
    this.end.consumers[this.consumer.id] = undefined
  }
}

/** The subscriptions of one shard. */
export class GatewaySubscriptions {
  private readonly state: ShardState
  private readonly queues: QueueFactory
  private readonly byId: Map<number, GatewaySubscription>
  private last: number
  /** Goes up whenever the filters of a subscription change. */
  private version = 0

  constructor(state: ShardState, queues: QueueFactory) {
    this.state = state
    this.queues = queues
    this.byId = new Map()
    this.last = replyIdMin
  }

  /** The subscription to which a queue id in a route belongs, if it is one. */
  find(id: number): GatewaySubscription | undefined {
    return this.byId.get(id)
  }

  run(end: GatewayEnd, request: number, op: SubscriptionOp): void {
    if (op.op === 'openSubscription') this.open(end, op)
    else if (op.op === 'subscriptionFilters') this.listFilters(end, request, op)
    else if (op.op !== 'subscriptionWritten') this.bind(end, request, op)
    else if (op.subscription === wholeGateway) end.deliveryBudget.remote?.onWritten()
    else this.of(end, op.subscription)?.broadcasts.unwritten.onWritten()
  }

  private open(end: GatewayEnd, op: Op<'openSubscription'>): void {
    const vhost = this.state.topology.vhosts.get(op.vhost)
    // The vhost was deleted meanwhile. Otherwise the gateway would count on this subscription in a new one of that name.
    if (vhost === undefined)
      return this.state.event(end, { event: 'consumerCancelled', consumer: op.subscription })
    const id = --this.last
    // The window is unlimited, since nobody gives credit back for a subscription. Its gateway
    // limits how many messages may wait for each client.
    const connection = new ShardConnection(0, '', end, '', vhost, Number.MAX_SAFE_INTEGER)
    const channel = new ShardChannel(0, connection, this.state.clock, this.state.confirmed)
    const queue = this.queues.createInternal(id, subscriptionSettings)
    const consumer = new Consumer(op.subscription, channel, queue, {
      tag: '',
      noAck: true,
      exclusive: false,
      prefetch: 0,
      priority: 0,
    })
    queue.addConsumer(consumer)
    end.consumers[op.subscription] = consumer
    const { shard } = this.state
    const broadcasts = new Broadcasts(this.state, () =>
      this.state.event(end, { event: 'awaitsWrites', subscription: op.subscription, shard }),
    )
    const record = recordOf(id, vhost, shard)
    this.byId.set(id, new GatewaySubscription(end, queue, consumer, record, broadcasts))
  }

  private bind(
    end: GatewayEnd,
    request: RequestId<'bindSubscription' | 'unbindSubscription'>,
    op: Op<'bindSubscription' | 'unbindSubscription'>,
  ): void {
    const subscription = this.of(end, op.subscription)
    if (subscription !== undefined) {
      if (op.op === 'bindSubscription') subscription.bind(op.exchange, op.filter)
      else subscription.unbind(op.exchange, op.filter)
      subscription.broadcasts.setSubscribers(op.filter, op.subscribers)
      this.version++
      this.state.topology.version++
    }
    this.state.reply(end, request, {})
  }

  private listFilters(
    end: GatewayEnd,
    request: RequestId<'subscriptionFilters'>,
    op: Op<'subscriptionFilters'>,
  ): void {
    const { version } = this
    const subscriptions = version === op.version ? [] : [...this.byId.values()]
    const filters = subscriptions.flatMap((subscription) => subscription.filtersAt(op.exchange))
    this.state.reply(end, request, { version, filters })
  }

  /** Removes the subscriptions of a gateway that has stopped. */
  dropEnd(end: GatewayEnd): void {
    this.drop((subscription) => subscription.end === end)
  }

  dropVhost(vhost: VhostRecord): void {
    this.drop((subscription) => {
      if (subscription.record.vhost !== vhost) return false
      this.state.event(subscription.end, {
        event: 'consumerCancelled',
        consumer: subscription.consumer.id,
      })
      return true
    })
  }

  private drop(which: (subscription: GatewaySubscription) => boolean): void {
    for (const [id, subscription] of this.byId) {
      if (!which(subscription)) continue
      this.byId.delete(id)
      this.state.queues.loaded.delete(id)
      subscription.destroy()
      this.version++
      this.state.topology.version++
    }
  }

  private of(end: GatewayEnd, consumer: number): GatewaySubscription | undefined {
    for (const subscription of this.byId.values()) {
      if (subscription.end === end && subscription.consumer.id === consumer) return subscription
    }
    return undefined
  }
}

/** The queue record that the router needs for the bindings of a subscription. */
function recordOf(id: number, vhost: VhostRecord, shard: number): QueueRecord {
  return {
    kind: 'queue',
    id,
    vhost,
    name: '',
    type: 'classic',
    durable: false,
    autoDelete: false,
    owner: undefined,
    declarer: undefined,
    creator: undefined,
    arguments: EMPTY_TABLE,
    policy: undefined,
    operatorPolicy: undefined,
    settings: subscriptionSettings,
    shard,
    inbound: new Set(),
    paused: false,
    deleted: false,
    routeMark: 0,
  }
}
