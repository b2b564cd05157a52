// What a gateway has open on one shard of the leader: connections, their channels, and their consumers.

import type { ControlOp, OpOf } from '../../shared/bus/control.ts'

export interface OpenConnection {
  op: OpOf<'openConnection'>
  readonly channels: Set<OpenChannel>
  /** What the connection has that is lost with its leader, if anything. */
  loss: string | undefined
  /** The shard waits for the gateway to say what the user may do. */
  isAsked: boolean
  /** The shard has told the gateway not to read from it. */
  isPaused: boolean
}

/** A new leader counts from the beginning. So each `base` says what was counted before it. */
export interface OpenChannel {
  readonly op: OpOf<'openChannel'>
  readonly connection: OpenConnection
  readonly consumers: Set<OpenConsumer>
  /** The records of publishes that wait for a confirm, oldest first. */
  readonly unconfirmed: Buffer[]
  confirmed: number
  confirmedBase: number
  lastDelivery: number
  deliveryBase: number
  /** The shard has refused a publish, and ignores all that follow. */
  hasFailed: boolean
}

export interface OpenConsumer {
  readonly op: OpOf<'consume'>
  readonly channel: OpenChannel
  /** The delivery-count of AMQP 1.0, and the last credit that the receiver has given. */
  count: number
  countBase: number
  credit: { readonly count: number; readonly credit: number; flags: number } | undefined
}

export class OpenSessions {
  readonly connections: Map<number, OpenConnection> = new Map()
  readonly channels: Map<number, OpenChannel> = new Map()
  readonly consumers: Map<number, OpenConsumer> = new Map()

  /** Notes an op that the shard has carried out. */
  apply(op: ControlOp): void {
    if (op.op === 'openConnection') {
      this.connections.set(op.connection, {
        op,
        channels: new Set(),
        loss: undefined,
        isAsked: false,
        isPaused: false,
      })
    } else if (op.op === 'closeConnection') this.removeConnection(op.connection)
    else if (op.op === 'openChannel') this.addChannel(op)
    else if (op.op === 'closeChannel') this.removeChannel(op.channel)
    else if (op.op === 'cancel') this.removeConsumer(op.consumer)
    const connection = this.connectionOf(op)
    if (connection === undefined) return
    connection.loss ??= lossOf(op)
    if (op.op === 'permissionsAnswered') connection.isAsked = false
    else if (op.op === 'recheckAccess')
      connection.op = { ...connection.op, ...op, op: 'openConnection' }
  }

  connectionOf(op: ControlOp): OpenConnection | undefined {
    if ('connection' in op) return this.connections.get(op.connection)
    return 'channel' in op ? this.channels.get(op.channel)?.connection : undefined
  }

  /** To be called when the request is sent, since credit may follow before the answer. */
  addConsumer(op: OpOf<'consume'>): void {
    const channel = this.channels.get(op.channel)
    if (channel === undefined) return
    const consumer = { op, channel, count: 0, countBase: 0, credit: undefined }
    channel.consumers.add(consumer)
    this.consumers.set(op.consumer, consumer)
  }

  removeConsumer(slot: number): void {
    const consumer = this.consumers.get(slot)
    consumer?.channel.consumers.delete(consumer)
    this.consumers.delete(slot)
  }

  removeConnection(slot: number): void {
    for (const { op } of this.connections.get(slot)?.channels ?? []) this.removeChannel(op.channel)
    this.connections.delete(slot)
  }

  private addChannel(op: OpOf<'openChannel'>): void {
    const connection = this.connections.get(op.connection)
    if (connection === undefined) return
    const channel: OpenChannel = {
      op,
      connection,
      consumers: new Set(),
      unconfirmed: [],
      confirmed: 0,
      confirmedBase: 0,
      lastDelivery: 0,
      deliveryBase: 0,
      hasFailed: false,
    }
    connection.channels.add(channel)
    this.channels.set(op.channel, channel)
  }

  private removeChannel(slot: number): void {
    const channel = this.channels.get(slot)
    for (const { op } of channel?.consumers ?? []) this.consumers.delete(op.consumer)
    channel?.connection.channels.delete(channel)
    this.channels.delete(slot)
  }
}

export const transactionLoss = 'transactions'

/** What the op creates that lives only in the memory of the leader. */
function lossOf(op: ControlOp): string | undefined {
  if (op.op === 'queueDeclare' && !op.passive && (op.exclusive || !op.durable)) {
    return 'exclusive and non-durable queues'
  }
  if (op.op === 'exchangeDeclare' && !op.passive && !op.durable) return 'non-durable exchanges'
  if (op.op === 'consume' && op.queue === 'amq.rabbitmq.reply-to') return 'direct replies'
  if (op.op === 'globalPrefetch' && op.limit > 0) return 'global prefetch limits'
  return op.op === 'txCommit' ? transactionLoss : undefined
}

const changes: ReadonlySet<ControlOp['op']> = new Set([
  'exchangeDeclare',
  'exchangeDelete',
  'exchangeBind',
  'exchangeUnbind',
  'queueDeclare',
  'queueDelete',
  'queueBind',
  'queueUnbind',
  'queuePurge',
])

/** If the last leader has carried out such an op, doing it again could undo what others have done since. */
export function isChange(op: ControlOp): boolean {
  return changes.has(op.op) && !('passive' in op && op.passive)
}
