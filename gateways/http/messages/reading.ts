// Takes messages from a queue for a request, one after the other, as basic.get does.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { EntryFlag, Outcome } from '../../../shared/bus/wire.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import type { ApiError } from '../api-error.ts'
import { clientGone, refusedRead } from '../api-error.ts'
import type { BusSession } from '../bus-session.ts'
import type { ReceivedMessage } from './received-message.ts'
import { copyMessage } from './received-message.ts'

/** What becomes of the messages that were read, in RabbitMQ's words. */
export const acknowledgeModes = [
  'ack_requeue_true',
  'ack_requeue_false',
  'reject_requeue_true',
  'reject_requeue_false',
] as const
export type AcknowledgeMode = (typeof acknowledgeModes)[number]

export interface ReadOptions {
  readonly mode: AcknowledgeMode
  /** Messages at most. */
  readonly count: number
  /** Bytes of each body at most. */
  readonly bytesMax: number
}

export interface ReadMessage extends ReceivedMessage {
  /** How many messages were left in the queue. */
  readonly left: number
  /** The bytes of its exchange, routing key and properties. */
  readonly headSize: number
}

/** So many bytes of messages go into one answer. Further messages stay in their queue. */
const answerBytesMax = 64 * 1024 * 1024
export const smallAnswerBytes: number = 1024 * 1024
/** A message takes about so many bytes of an answer besides its body, properties and routing key. */
const bytesPerMessage = 200

/** Throws an ApiError if the queue cannot be read so, or as soon as the client `isGone`. It asks `mayGrow` once it has read much. */
export async function readMessages(
  session: BusSession,
  queue: string,
  { bytesMax, count, mode }: ReadOptions,
  isGone: () => boolean,
  mayGrow: () => Promise<boolean>,
): Promise<ReadMessage[]> {
  const reader = new QueueReader(session, queue, bytesMax)
  const outcome = outcomeOf(mode)
  const messages: ReadMessage[] = []
  let bytes = 0
  while (messages.length < count && bytes < answerBytesMax) {
    if (isGone()) throw clientGone()
    const message = await reader.next(outcome === undefined)
    if (message === undefined) break
    const wasSmall = bytes <= smallAnswerBytes
    bytes += bytesPerMessage + message.headSize + message.body.length
    messages.push(message)
    if (wasSmall && bytes > smallAnswerBytes && !(await mayGrow())) break
  }
  // Only now: before, the same message would have come again.
  if (outcome !== undefined && messages.length > 0) await reader.settleAll(outcome)
  return messages
}

/** Undefined: messages are gone as soon as they are read. */
function outcomeOf(mode: AcknowledgeMode): number | undefined {
  if (mode === 'ack_requeue_false') return undefined
  return mode === 'reject_requeue_false' ? Outcome.discard : Outcome.requeue
}

class QueueReader {
  private readonly session: BusSession
  private readonly queue: string
  private readonly bytesMax: number
  private readonly channel: BusChannel
  /** The shard of the queue, and the id of its last delivery. */
  private shard: number
  private lastDelivery: number
  private reject: (error: ApiError) => void

  constructor(session: BusSession, queue: string, bytesMax: number) {
    this.session = session
    this.queue = queue
    this.bytesMax = bytesMax
    this.channel = new BusChannel(session.bus, {
      onError: ({ error }) => this.reject(refusedRead(error)),
    })
    this.shard = session.bus.shardOf(queue)
    this.lastDelivery = 0
    this.reject = () => undefined
  }

  /** The next message, or undefined if the queue is empty. */
  next(noAck: boolean): Promise<ReadMessage | undefined> {
    const { bus } = this.session
    return this.session.until((resolve, reject) => {
      this.reject = reject
      this.channel.get(this.queue, noAck, {
        onReply: ({ error }) => reject(refusedRead(error)),
        onGot: (link, at, deliveryId, flags, left) => {
          if ((flags & EntryFlag.empty) !== 0) return resolve(undefined)
          this.shard = link.shard
          this.lastDelivery = deliveryId
          const headSize = (link.words[at + 2] as number) + (link.words[at + 4] as number)
          resolve({ ...this.copy(link, at, flags), left, headSize })
          // The message is copied, so its room can be used for the next ones.
          bus.countDelivery(link.shard, link.words, at)
          bus.onFlushed()
        },
      })
    })
  }

  /** Settles everything that was read, and waits until the queue has taken note of it. */
  async settleAll(outcome: number): Promise<void> {
    const { channel, session, shard } = this
    channel.settle(shard, this.lastDelivery, outcome, true)
    await session.answered((done) =>
      channel.request(shard, { op: 'sync', channel: channel.slot }, done),
    )
  }

  private copy(link: GatewayLink, at: number, flags: number): ReceivedMessage {
    return copyMessage(this.session.bus.port.arena, link.words, at, flags, this.bytesMax)
  }
}
