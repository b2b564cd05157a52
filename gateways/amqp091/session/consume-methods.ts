// Carries out basic.consume, basic.cancel and basic.get.

import { randomBytes } from 'node:crypto'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { AnswerEvents } from '../../../shared/bus/gateway-port.ts'
import type { Answer } from '../../../shared/bus/replies.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import type { PeerError } from '../../../shared/errors.ts'
import type { MethodOf } from '../codec/method.ts'
import { wireArguments } from '../mapping/arguments.ts'
import {
  consumerTagInUse,
  noLastQueue,
  replyConsumerAcknowledges,
  secondReplyConsumer,
  tooManyConsumers,
} from '../mapping/refusals.ts'
import { replyToName } from '../mapping/reply-to.ts'
import { failMethod } from './ask.ts'
import type { Channel } from './channel.ts'
import { Consumer } from './consumer.ts'
import { writeGetOk } from './delivery.ts'

export function consume(
  channel: Channel,
  method: MethodOf<'basic.consume'>,
  isRedirected = false,
): PeerError | undefined {
  const { client, consumers } = channel
  const queue = method.queue === '' ? channel.lastQueue : method.queue
  if (queue === undefined) return noLastQueue()
  const isForReplies = queue === replyToName
  const refusal = checkConsume(channel, method, isForReplies)
  if (refusal !== undefined) return refusal
  const tag = method.consumerTag === '' ? serverTag() : method.consumerTag
  const { bus } = client
  const shard =
    isForReplies && !isRedirected ? channel.bus.slot % bus.port.shardCount : bus.shardOf(queue)
  const consumer = new Consumer(client, channel, tag, shard, isForReplies)
  consumers.set(tag, consumer)
  const canBeCancelled =
    client.settings.cancelsOnTimeout && client.capabilities.consumerCancelNotify
  const op = {
    op: 'consume',
    channel: channel.bus.slot,
    consumer: consumer.slot,
    queue,
    tag,
    noAck: method.noAck,
    exclusive: method.exclusive,
    prefetch: channel.prefetch,
    onTimeout: canBeCancelled ? 'cancel' : undefined,
    arguments: wireArguments(method.arguments),
  } as const
  channel.request(shard, op, (reply) => {
    if (reply.error !== undefined) {
      channel.removeConsumer(consumer)
      const error = reply.error.isElsewhere ? consume(channel, method, true) : reply.error
      if (error !== undefined) failMethod(channel, 'basic.consume', error)
      return
    }
    if (isForReplies) {
      channel.replyTo = reply.replyTo
      channel.replyOrder = consumer.replyOrder
    }
    // The answer has to go out now, since the next record on the bus may be the first delivery.
    if (!method.noWait) {
      client.send(channel.number, { kind: 'basic.consume-ok', consumerTag: tag })
    }
  })
  return undefined
}

export function cancel(channel: Channel, method: MethodOf<'basic.cancel'>): undefined {
  const { client } = channel
  const { consumerTag } = method
  const answer = (): void => {
    if (!method.noWait) {
      client.send(channel.number, { kind: 'basic.cancel-ok', consumerTag })
    }
  }
  const consumer = channel.consumers.get(consumerTag)
  if (consumer === undefined) {
    answer()
    return
  }
  consumer.cancelling = true
  const op = { op: 'cancel', channel: channel.bus.slot, consumer: consumer.slot } as const
  channel.request(consumer.shard, op, () => {
    channel.removeConsumer(consumer)
    answer()
  })
}

export function get(channel: Channel, method: MethodOf<'basic.get'>): PeerError | undefined {
  const queue = method.queue === '' ? channel.lastQueue : method.queue
  if (queue === undefined) return noLastQueue()
  channel.bus.get(queue, method.noAck, new GetAnswer(channel))
  return undefined
}

class GetAnswer implements AnswerEvents<'get'> {
  private readonly channel: Channel

  constructor(channel: Channel) {
    this.channel = channel
  }

  onReply({ error }: Answer<'get'>): void {
    failMethod(this.channel, 'basic.get', error)
    this.channel.tellEnded()
  }

  onGot(link: GatewayLink, at: number, deliveryId: number, flags: number, ready: number): void {
    const { channel } = this
    const { client } = channel
    const { tally } = channel
    if ((flags & EntryFlag.empty) !== 0) {
      tally.gotNothing++
      client.send(channel.number, { kind: 'basic.get-empty' })
    } else {
      const tag = channel.nextDeliveryTag
      channel.nextDeliveryTag = tag + 1
      // The last argument says that the delivery does not count for the prefetch, which limits
      // consumers only.
      if ((flags & EntryFlag.settled) === 0) {
        tally.got++
        channel.unacked.add(tag, link.shard, deliveryId, 0)
      } else tally.gotNoAck++
      if ((flags & EntryFlag.redelivered) !== 0) tally.redelivered++
      writeGetOk(client, channel.number, tag, flags, ready, link, at)
    }
    channel.tellEnded()
  }
}

function checkConsume(
  channel: Channel,
  method: MethodOf<'basic.consume'>,
  isForReplies: boolean,
): PeerError | undefined {
  const { consumers, client } = channel
  const max = client.settings.consumersPerChannelMax
  if (method.consumerTag !== '' && consumers.has(method.consumerTag)) {
    return consumerTagInUse(method.consumerTag)
  }
  if (consumers.size >= max) return tooManyConsumers(max)
  if (!isForReplies) return undefined
  if (!method.noAck) return replyConsumerAcknowledges()
  for (const consumer of consumers.values()) {
    if (consumer.replyOrder !== undefined) return secondReplyConsumer()
  }
  return undefined
}

// A tag in the form of RabbitMQ's: 16 random bytes, which are 22 characters of base64url.
function serverTag(): string {
  return `amq.ctag-${randomBytes(16).toString('base64url')}`
}
