// Publishes one message for a request, and waits until the queues that get it have it safely.

import type { ShardEvent } from '../../../shared/bus/control.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import { incomingInterceptorOf } from '../../bus/incoming-interceptor.ts'
import type { GatewayHost } from '../../host/protocol.ts'
import type { ApiUser } from '../access.ts'
import type { ApiError } from '../api-error.ts'
import { badRequest, refusedPublish } from '../api-error.ts'
import type { BusSession } from '../bus-session.ts'
import type { MessageHead, OutgoingMessage } from './message-head.ts'
import { checkedHead } from './message-head.ts'

/** Requests end after this, as RabbitMQ's do. */
const confirmTimeoutMs = 30_000

/** Resolves to whether any queue gets the message. Throws an ApiError if it is refused. */
export async function publishMessage(
  session: BusSession,
  user: ApiUser,
  message: OutgoingMessage,
  sizeMax: number,
): Promise<boolean> {
  const checked = checkedHead(message, message.body.length, user, {
    bodyBytesMax: sizeMax,
    headBytesMax: session.bus.port.arena.headBytesMax,
  })
  const head = stamped(checked, session.host)
  let timer: NodeJS.Timeout | undefined
  try {
    return await session.until<boolean>((resolve, reject) => {
      const publication = new Publication(session, resolve, reject)
      publication.send(message, head)
      timer = setTimeout(() => publication.giveUp(), confirmTimeoutMs)
    })
  } finally {
    clearTimeout(timer)
  }
}

function stamped(head: MessageHead, host: GatewayHost): MessageHead {
  const interceptor = incomingInterceptorOf(host.settings)
  if (interceptor === undefined) return head
  const propsAt = head.exchangeAndKeySize + head.extraSize
  const given = head.bytes.subarray(0, propsAt + head.propsSize)
  const bytes = interceptor.stampHead(given, propsAt, host.wall())
  return {
    ...head,
    bytes,
    propsSize: bytes.length - propsAt,
    flags: head.flags | EntryFlag.headers,
  }
}

class Publication implements ChannelEvents {
  private readonly channel: BusChannel
  private readonly resolve: (routed: boolean) => void
  private readonly reject: (error: ApiError) => void
  private isRouted: boolean
  private isSent: boolean

  constructor(
    session: BusSession,
    resolve: (routed: boolean) => void,
    reject: (error: ApiError) => void,
  ) {
    this.channel = new BusChannel(session.bus, this)
    this.resolve = resolve
    this.reject = reject
    this.isRouted = true
    this.isSent = false
  }

  /** Sends the message as soon as there is memory for it. */
  send({ body, exchange, routingKey }: OutgoingMessage, head: MessageHead): void {
    const { channel } = this
    const { bytes, exchangeAndKeySize, extraSize, flags, propsSize } = head
    channel.ingress(exchange, routingKey)
    const retry = (): boolean => {
      this.isSent = channel.publish(
        flags,
        bytes,
        exchangeAndKeySize,
        extraSize,
        propsSize,
        body,
        0,
        body.length,
      )
      return this.isSent
    }
    if (!retry()) channel.connection.retryLater({ retry })
  }

  giveUp(): void {
    const reason = this.isSent
      ? 'The message was not confirmed in time; queues may have it or get it later.'
      : 'There is no memory for messages now. The message was not published.'
    this.reject(badRequest(reason))
  }

  /** For ChannelEvents: the message has found no queue. It is confirmed all the same. */
  onReturn(): void {
    this.isRouted = false
  }

  onConfirm(_count: number, nack: boolean): void {
    if (nack) this.reject(badRequest('a queue has rejected the message: check its limits'))
    else this.resolve(this.isRouted)
  }

  onError({ error }: Extract<ShardEvent, { event: 'channelError' }>): void {
    this.reject(refusedPublish(error))
  }
}
