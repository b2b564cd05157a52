// Consumes from a queue of this node. Messages are passed on where they lie in shared memory.

import type { GatewayLink } from '../../../../shared/bus/gateway-link.ts'
import type { DeliveryEvents } from '../../../../shared/bus/gateway-port.ts'
import { EntryFlag, Outcome } from '../../../../shared/bus/wire.ts'
import type { BusChannel } from '../../../bus/bus-channel.ts'
import { copyBody } from '../../../bus/message-output.ts'
import type { MessageSink, Settlement, Source } from '../../runtime/ends.ts'
import { LinkMessage } from '../../runtime/message.ts'
import type { ConsumeOptions } from '../broker-client.ts'
import { cancelledText } from '../broker-client.ts'
import type { LocalConnection } from './connection.ts'

const outcomes: Readonly<Record<Settlement, number>> = {
  accepted: Outcome.complete,
  refused: Outcome.requeue,
  rejected: Outcome.discard,
}

export class LocalSource implements Source, DeliveryEvents {
  private readonly connection: LocalConnection
  private readonly options: ConsumeOptions
  private readonly channel: BusChannel
  private shard: number
  private readonly message: LinkMessage = new LinkMessage()
  private sink: MessageSink | undefined
  private consumer: number | undefined
  /** The ids of a channel's deliveries from one shard count up by one. */
  private lastId = 0
  private unsettled = 0
  private isPaused = false

  constructor(connection: LocalConnection, options: ConsumeOptions) {
    this.connection = connection
    this.options = options
    this.shard = connection.bus.shardOf(options.queue)
    this.channel = connection.openChannel({
      onTimeout: (ms) =>
        connection.fail(`a message was not forwarded within the consumer timeout of ${ms} ms`),
    })
    connection.attempt.defer(() => this.requeue())
  }

  start(sink: MessageSink): void {
    const { channel, connection } = this
    const { ackMode, onRefused, onStarted, ...options } = this.options
    const consumer = channel.addConsumer(this)
    this.sink = sink
    this.consumer = consumer
    const flags = { noAck: ackMode === 'no-ack', exclusive: false }
    const op = { op: 'consume', channel: channel.slot, consumer, ...options, ...flags } as const
    channel.request(this.shard, op, ({ error }) => {
      if (error === undefined) return onStarted?.()
      if (!error.isElsewhere) {
        onRefused?.(error.text)
        return connection.fail(error.text)
      }
      // If it was stopped meanwhile, `stop` removes the consumer.
      if (this.consumer !== consumer) return
      channel.removeConsumer(consumer)
      this.shard = connection.bus.shardOf(options.queue)
      this.start(sink)
    })
    connection.attempt.host.flushSoon()
  }

  stop(onStopped?: () => void): void {
    const { channel, consumer } = this
    this.consumer = undefined
    if (consumer === undefined) return onStopped?.()
    channel.request(this.shard, { op: 'cancel', channel: channel.slot, consumer }, () => {
      channel.removeConsumer(consumer)
      onStopped?.()
    })
    this.connection.attempt.host.flushSoon()
  }

  settle(count: number, settlement: Settlement): void {
    this.unsettled -= count
    this.channel.settle(this.shard, (this.lastId - this.unsettled) | 0, outcomes[settlement], true)
    this.connection.watch()
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused
    this.giveWindowBack()
  }

  // HOT: once per message
  onDeliver({ shard, words }: GatewayLink, at: number, deliveryId: number, flags: number): void {
    const { message } = this
    const { bus } = this.connection
    const slab = bus.port.arena.slabView(words[at] as number)
    const routeAt = words[at + 1] as number
    const extraAt = routeAt + (words[at + 2] as number)
    const propsAt = extraAt + (words[at + 3] as number)
    const bodyAt = propsAt + (words[at + 4] as number)
    const bodySize = words[at + 5] as number
    message.route.point(slab, routeAt, extraAt - routeAt)
    message.setExtra(slab, extraAt, propsAt - extraAt)
    message.props.point(slab, propsAt, bodyAt - propsAt)
    if (words[at + 6] === 0) message.body.point(slab, bodyAt, bodySize)
    else message.body.set(copyBody(bus.port.arena, words, at, bodySize))
    message.redelivered = (flags & EntryFlag.redelivered) !== 0
    this.lastId = deliveryId
    if ((flags & EntryFlag.settled) === 0) this.unsettled++
    this.sink?.onMessage(message)
    message.body.clear()
    bus.countDelivery(shard, words, at)
    this.giveWindowBack()
  }

  onCancelled(): void {
    this.consumer = undefined
    this.connection.fail(cancelledText(this.options.queue))
  }

  /** Closing would requeue them too, but as failed deliveries, which count towards a delivery limit. */
  private async requeue(): Promise<void> {
    await new Promise<void>((resolve) => this.stop(resolve))
    if (this.unsettled > 0) this.settle(this.unsettled, 'refused')
  }

  private giveWindowBack(): void {
    if (this.isPaused) return
    this.connection.bus.onFlushed()
    this.connection.watch()
  }
}
