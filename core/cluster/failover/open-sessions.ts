// What a gateway has open on one shard of the leader: connections, their channels and consumers, the
// subscriptions that its MQTT clients of QoS 0 share, and those of the stream protocol.

import type { ControlOp, OpOf } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import { wallNow } from '../../../shared/bus/wall-clock.ts'
import { TextMap } from '../../../shared/text-map.ts'
import { CountsByName } from '../../shard/state/open-counts.ts'
import { nobody, UnsettledDeliveries } from './unsettled-deliveries.ts'

export interface OpenConnection {
  op: OpOf<'openConnection'>
  readonly channels: Set<OpenChannel>
  readonly streamSubscriptions: Set<StreamSubscription>
  /** Some of its exclusive queues, each with whether it is auto-delete. The next leader checks that it has them. */
  readonly exclusiveQueues: Map<string, boolean>
  /** The MQTT client id, once no other connection has it. */
  clientId: string | undefined
  /** The shard waits for the gateway to say what the user may do. */
  isAsked: boolean
  /** The shard has told the gateway not to read from it. */
  isPaused: boolean
  /** The shard of this leader does not know it yet, since it has had no use for that shard. */
  isDeferred: boolean
}

/** A new leader counts from the beginning. So each `base` says what was counted before it. */
export interface OpenChannel {
  readonly op: OpOf<'openChannel'>
  readonly connection: OpenConnection
  readonly consumers: Set<OpenConsumer>
  /** If it is a publisher of the stream protocol. */
  publisher: OpOf<'declarePublisher'> | undefined
  /** The records of publishes that wait for a confirm, oldest first. */
  readonly unconfirmed: Buffer[]
  /** The same for those of a transaction that is not committed. */
  readonly uncommitted: Buffer[]
  /** The global prefetch, and how many tokens for it the shard has. */
  limit: number
  tokens: number
  confirmed: number
  confirmedBase: number
  readonly deliveries: UnsettledDeliveries
  deliveryBase: number
  /** The shard has refused a publish, and ignores all that follow. */
  hasFailed: boolean
  /** Where its messages go, since this shard was absent (see absent-shard.ts). */
  detour: Detour | undefined
}

/** The journal of another shard. */
export interface Detour {
  readonly shard: number
  /** The channel publishes there from now on, after so many confirms. */
  adopt(op: OpOf<'openChannel'>, confirmed: number): void
  publish(record: Buffer): void
  request(request: number, payload: Uint8Array): void
}

export interface OpenConsumer {
  op: OpOf<'consume'>
  /** See DeliveryOwner. */
  readonly serial: number
  readonly channel: OpenChannel
  /** The answer to `op`, if it has come. */
  reply: Replies['consume'] | undefined
  /** In a stream, the offset behind the last delivery, if there was one. */
  nextOffset: number | undefined
  /** The delivery-count of AMQP 1.0, and the last credit that the receiver has given. */
  count: number
  countBase: number
  credit: { readonly count: number; readonly credit: number; flags: number } | undefined
}

export interface OpenSubscription {
  readonly op: OpOf<'openSubscription'>
  /** By their filters. All have the same exchange. */
  readonly bindings: TextMap<OpOf<'bindSubscription'>>
}

export interface StreamSubscription {
  readonly op: OpOf<'streamSubscribe'>
  /** The id of the stream, and when the subscription began, in milliseconds since 1970. */
  readonly stream: number
  readonly since: number
  /** Whether it is the single active consumer of a group. */
  isActive: boolean
  /** A leader has told it to stop, and waits for its answer. */
  isStopping?: boolean
}

/** A leader deletes the oldest exclusive queues of a connection first, so it is enough to check some. */
const checkedQueuesMax = 100

export class OpenSessions {
  readonly connections: Map<number, OpenConnection> = new Map()
  readonly channels: Map<number, OpenChannel> = new Map()
  readonly consumers: Map<number, OpenConsumer> = new Map()
  /** Their numbers are those of consumers. */
  readonly subscriptions: Map<number, OpenSubscription> = new Map()
  readonly streamSubscriptions: Map<number, StreamSubscription> = new Map()
  watchesClients = false
  /** The consumers that the shard has accepted, by `queueKey`. */
  private readonly consumerCounts: CountsByName = new CountsByName()
  private lastSerial: number = nobody
  private readonly onLastConsumerEnded: (connection: number, queue: string) => void

  constructor(onLastConsumerEnded: (connection: number, queue: string) => void) {
    this.onLastConsumerEnded = onLastConsumerEnded
  }

  /** Notes an op that the shard has carried out. A notice has an empty reply. */
  apply(op: ControlOp, reply: object): void {
    switch (op.op) {
      case 'openConnection':
        return this.addConnection(op)
      case 'closeConnection':
        return this.removeConnection(op.connection)
      case 'openChannel':
        return this.addChannel(op)
      case 'closeChannel':
        return this.removeChannel(op.channel)
      case 'cancel':
        return this.removeConsumer(op.consumer)
      case 'consume':
      case 'setPrefetch':
        return this.changeConsumer(op, reply)
      case 'transfer':
        if ((reply as Replies['transfer']).moved)
          this.channels.get(op.channel)?.deliveries.settle(op.deliveryId)
        return
      case 'modify':
        return this.channels.get(op.channel)?.deliveries.settle(op.delivery)
      case 'globalPrefetch':
        return this.setLimit(op)
      case 'openSubscription':
      case 'bindSubscription':
      case 'unbindSubscription':
        return this.changeSubscription(op)
      case 'declarePublisher':
        return this.addPublisher(op)
      case 'streamSubscribe':
        return this.addStreamSubscription(op, reply as Replies['streamSubscribe'])
      case 'streamStopped':
        delete this.streamSubscriptions.get(op.subscription)?.isStopping
        return
      case 'streamUnsubscribe':
        return this.removeConsumer(op.subscription)
      case 'watchClients':
        this.watchesClients = op.isWatching
        return
      default:
        return this.changeConnection(op, reply)
    }
  }

  connectionOf(op: ControlOp): OpenConnection | undefined {
    if ('connection' in op) return this.connections.get(op.connection)
    return 'channel' in op ? this.channels.get(op.channel)?.connection : undefined
  }

  hasConsumers(connection: number): boolean {
    for (const { consumers } of this.connections.get(connection)?.channels ?? [])
      if (consumers.size > 0) return true
    return false
  }

  /** Notes what must not wait for the answer to an op, such as a consumer whose credit may follow at once. */
  onSent(op: ControlOp): void {
    if (op.op === 'consume') this.addConsumer(op)
    else if (op.op === 'txCommit' || op.op === 'txRollback')
      this.channels.get(op.channel)?.uncommitted.splice(0)
  }

  private addConsumer(op: OpOf<'consume'>): void {
    const channel = this.channels.get(op.channel)
    if (channel === undefined) return
    this.lastSerial = (this.lastSerial + 1) | 0 || 1
    const consumer = {
      op,
      serial: this.lastSerial,
      channel,
      reply: undefined,
      nextOffset: undefined,
      count: 0,
      countBase: 0,
      credit: undefined,
    }
    channel.consumers.add(consumer)
    this.consumers.set(op.consumer, consumer)
  }

  /**
   * `isCancelled` says that the shard has ended it. Its queue may then have been deleted because the registry has
   * lost this node, so the registry must still be asked for that queue.
   */
  removeConsumer(slot: number, isCancelled = false): void {
    const consumer = this.consumers.get(slot)
    this.consumers.delete(slot)
    this.subscriptions.delete(slot)
    this.removeStreamSubscription(slot)
    if (consumer === undefined) return
    const { channel, op } = consumer
    channel.consumers.delete(consumer)
    if (consumer.reply === undefined) return
    const key = queueKey(consumer)
    this.consumerCounts.remove(key)
    if (!isCancelled && this.consumerCounts.of(key) === 0)
      this.onLastConsumerEnded(channel.op.connection, op.queue)
  }

  /** An exclusive queue that is auto-delete is gone when its last consumer has ended, on whichever shard. */
  forgetIfAutoDelete(connection: number, queue: string): void {
    const queues = this.connections.get(connection)?.exclusiveQueues
    if (queues?.get(queue) === true) queues.delete(queue)
  }

  removeConnection(slot: number): void {
    const connection = this.connections.get(slot)
    for (const { op } of connection?.channels ?? []) this.removeChannel(op.channel)
    for (const { op } of connection?.streamSubscriptions ?? []) this.removeConsumer(op.subscription)
    this.connections.delete(slot)
  }

  private addConnection(op: OpOf<'openConnection'>): void {
    this.connections.set(op.connection, {
      op,
      channels: new Set(),
      streamSubscriptions: new Set(),
      exclusiveQueues: new Map(),
      clientId: undefined,
      isAsked: false,
      isPaused: false,
      isDeferred: false,
    })
  }

  private changeConnection(op: ControlOp, reply: object): void {
    const connection = this.connectionOf(op)
    if (connection === undefined) return
    const { exclusiveQueues } = connection
    if (op.op === 'permissionsAnswered') connection.isAsked = false
    else if (op.op === 'recheckAccess')
      connection.op = { ...connection.op, ...op, op: 'openConnection' }
    else if (op.op === 'takeClientId' && (reply as Replies['takeClientId']).taken)
      connection.clientId = op.name
    else if (op.op === 'queueDelete') exclusiveQueues.delete(op.queue)
    else if (op.op === 'queueDeclare' && op.exclusive && !op.passive) {
      if (exclusiveQueues.size < checkedQueuesMax)
        exclusiveQueues.set((reply as Replies['queueDeclare']).queue, op.autoDelete)
    }
  }

  private changeConsumer(op: OpOf<'consume' | 'setPrefetch'>, reply: object): void {
    const consumer = this.consumers.get(op.consumer)
    if (consumer === undefined) return
    if (op.op === 'consume') {
      consumer.reply = reply
      this.consumerCounts.add(queueKey(consumer))
    } else consumer.op = { ...consumer.op, prefetch: op.prefetch }
  }

  private setLimit(op: OpOf<'globalPrefetch'>): void {
    const channel = this.channels.get(op.channel)
    if (channel === undefined) return
    channel.limit = op.limit
    if (op.limit === 0) channel.tokens = 0
  }

  private changeSubscription(
    op: OpOf<'openSubscription' | 'bindSubscription' | 'unbindSubscription'>,
  ): void {
    const bindings = this.subscriptions.get(op.subscription)?.bindings
    if (op.op === 'openSubscription')
      this.subscriptions.set(op.subscription, { op, bindings: new TextMap() })
    else if (op.op === 'unbindSubscription') bindings?.delete(op.filter)
    else bindings?.set(op.filter, { ...op, op: 'bindSubscription' })
  }

  private addPublisher(op: OpOf<'declarePublisher'>): void {
    const channel = this.channels.get(op.channel)
    if (channel !== undefined) channel.publisher = op
  }

  private addStreamSubscription(
    op: OpOf<'streamSubscribe'>,
    { id }: Replies['streamSubscribe'],
  ): void {
    const connection = this.connectionOf(op)
    if (connection === undefined) return
    const subscription = { op, stream: id, since: wallNow(), isActive: false }
    connection.streamSubscriptions.add(subscription)
    this.streamSubscriptions.set(op.subscription, subscription)
  }

  private removeStreamSubscription(slot: number): void {
    const subscription = this.streamSubscriptions.get(slot)
    if (subscription === undefined) return
    this.streamSubscriptions.delete(slot)
    this.connectionOf(subscription.op)?.streamSubscriptions.delete(subscription)
  }

  private addChannel(op: OpOf<'openChannel'>): void {
    const connection = this.connections.get(op.connection)
    if (connection === undefined) return
    const channel: OpenChannel = {
      op,
      connection,
      consumers: new Set(),
      publisher: undefined,
      unconfirmed: [],
      uncommitted: [],
      limit: 0,
      tokens: 0,
      confirmed: 0,
      confirmedBase: 0,
      deliveries: new UnsettledDeliveries(),
      deliveryBase: 0,
      hasFailed: false,
      detour: undefined,
    }
    connection.channels.add(channel)
    this.channels.set(op.channel, channel)
  }

  private removeChannel(slot: number): void {
    const channel = this.channels.get(slot)
    for (const { op } of channel?.consumers ?? []) this.removeConsumer(op.consumer)
    channel?.connection.channels.delete(channel)
    this.channels.delete(slot)
  }
}

/** Whether the shard needs to know more of a connection than that it and its channels are open. */
export function usesShard({ channels, streamSubscriptions }: OpenConnection): boolean {
  for (const channel of channels) {
    const { consumers, deliveries, limit, publisher, tokens, uncommitted, unconfirmed } = channel
    if (consumers.size > 0 || !deliveries.isEmpty || limit > 0 || tokens > 0) return true
    if (publisher !== undefined || unconfirmed.length > 0 || uncommitted.length > 0) return true
  }
  return streamSubscriptions.size > 0
}

function queueKey({ channel, op }: OpenConsumer): string {
  return `${channel.op.connection} ${op.queue}`
}

const changes: ReadonlySet<ControlOp['op']> = new Set([
  'exchangeDeclare',
  'exchangeDelete',
  'exchangeBind',
  'exchangeUnbind',
  'queueDeclare',
  'queueAlter',
  'queueDelete',
  'queueBind',
  'queueUnbind',
  'queuePurge',
  'txCommit',
])

/** If the last leader has carried out such an op, doing it again could undo what others have done since. */
export function isChange(op: ControlOp): boolean {
  return changes.has(op.op) && !('passive' in op && op.passive)
}
