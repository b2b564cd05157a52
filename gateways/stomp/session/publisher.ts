// Publishes the messages of SEND frames. What was made from the headers of one frame is kept, so a
// client that sends to one destination pays for that only once.

import type { ShardEvent } from '../../../shared/bus/control.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { utf8Size } from '../../../shared/bytes/utf8.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { PropertyScan, propertyFlags } from '../../../shared/message/properties.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import type { Frame } from '../codec/frame.ts'
import type { Route } from '../mapping/destination.ts'
import type { Failure } from '../mapping/failure.ts'
import {
  messageRejected,
  preconditionFailed,
  processingError,
  queueDeleted,
  refusal,
} from '../mapping/failure.ts'
import { writeProperties } from '../mapping/send-properties.ts'
import type { StompClient } from './client.ts'

/** A SEND that waits for its confirm. */
interface Unconfirmed {
  /** Undefined stands for the receipt of a COMMIT. */
  readonly receipt: string | undefined
  /** The name in a /queue destination. */
  readonly queue: string | undefined
  failure: Failure | undefined
}

export class Publisher implements ChannelEvents {
  /** In the order of their messages. */
  private readonly receipts: Unconfirmed[]
  /** How many messages were confirmed before them (wrapping int32). */
  private confirmed = 0
  /** A COMMIT with a receipt is being carried out. So many of the first `receipts` are from before it. */
  private commit:
    | { readonly receipt: string; earlier: number; failure?: Failure | undefined }
    | undefined
  private readonly client: StompClient
  /** Called when the last of these receipts was sent. */
  private onConfirmed: (() => void) | undefined
  // What is stored before the body: exchange and routing key, then properties.
  private readonly head: Writer
  private exchangeAndKeySize: number
  private flags: number
  private queue: string | undefined = undefined
  private readonly forgetQueue: (name: string) => boolean

  /** `forgetQueue` has the next SEND declare a queue again, and returns false if that is arranged already. */
  constructor(client: StompClient, forgetQueue: (name: string) => boolean) {
    this.forgetQueue = forgetQueue
    this.receipts = []
    this.client = client
    this.onConfirmed = undefined
    this.head = new Writer(256)
    this.exchangeAndKeySize = 0
    this.flags = 0
  }

  /**
   * Makes the head of the message. It also serves the SENDs that follow with the same headers.
   * `isDeclared`: the connection has declared its queue, so the message has no route only if that was deleted since.
   */
  prepare(
    frame: Frame,
    route: Route,
    replyTo: string | undefined,
    isDeclared: boolean,
  ): Failure | undefined {
    const { head, client } = this
    if (utf8Size(route.exchange) > 255 || utf8Size(route.key) > 255) {
      return processingError('a destination is longer than 255 bytes')
    }
    if (frame.bodySize > client.settings.messageSizeMax) return this.tooLarge(frame.bodySize)
    head.at = 0
    head.shortstr(route.exchange)
    head.shortstr(route.key)
    this.exchangeAndKeySize = head.at
    const failure = writeProperties(head, frame, client.bus, replyTo)
    if (failure !== undefined) return failure
    const propsSize = head.at - this.exchangeAndKeySize
    if (head.at > client.bus.port.arena.headBytesMax) {
      return processingError(`headers of ${propsSize} bytes are too large`)
    }
    scan.scan(head.bytes, this.exchangeAndKeySize, propsSize)
    this.flags = propertyFlags(scan) | (isDeclared ? EntryFlag.mandatory : 0)
    this.queue = isDeclared ? route.key : undefined
    client.publishing ??= new BusChannel(client.bus, this)
    client.publishing.ingress(route.exchange, route.key)
    return undefined
  }

  // HOT: once per SEND
  /**
   * Publishes a body with the head of the last `prepare`. A receipt asks for a confirm. False if
   * there is no memory for it; nothing has happened then.
   */
  publish(body: Uint8Array, at: number, size: number, receipt: string | undefined): boolean {
    const { exchangeAndKeySize, head } = this
    const { host, publishing, settings } = this.client
    if (publishing === undefined) return true
    const wantsConfirm = receipt !== undefined || this.commit !== undefined
    let flags = wantsConfirm ? this.flags | EntryFlag.confirm : this.flags
    let { bytes, at: headSize }: { bytes: Uint8Array; at: number } = head
    if (settings.interceptor !== undefined) {
      bytes = settings.interceptor.stampHead(head.finish(), exchangeAndKeySize, host.wall())
      headSize = bytes.length
      flags |= EntryFlag.headers
    }
    const propsSize = headSize - exchangeAndKeySize
    if (!publishing.publish(flags, bytes, exchangeAndKeySize, 0, propsSize, body, at, size))
      return false
    if (wantsConfirm) this.receipts.push({ receipt, queue: this.queue, failure: undefined })
    return true
  }

  beginCommit(receipt: string): void {
    this.commit = { receipt, earlier: this.receipts.length }
  }

  /** Answers the COMMIT when all messages since `beginCommit` are safe. No frame is read until then. */
  endCommit(): void {
    const { commit } = this
    if (commit === undefined) return
    const answer = (): void => {
      this.commit = undefined
      this.answer(commit.receipt, commit.failure)
    }
    if (this.receipts.length === commit.earlier) answer()
    else this.whenConfirmed(this.client.bus.awaiting(answer))
  }

  /** Calls `next` when all receipts for SENDs are sent. */
  whenConfirmed(next: () => void): void {
    if (this.receipts.length === 0) next()
    else this.onConfirmed = next
  }

  onConfirm(count: number, nack: boolean): void {
    const { receipts, commit } = this
    this.confirmed = (this.confirmed + count) | 0
    for (const sent of receipts.splice(0, count)) {
      const failure = nack ? messageRejected() : sent.failure
      if (sent.receipt !== undefined) this.answer(sent.receipt, failure)
      if (commit === undefined) continue
      if (commit.earlier > 0) commit.earlier--
      else commit.failure ??= failure
    }
    if (receipts.length > 0 || this.onConfirmed === undefined) return
    const next = this.onConfirmed
    this.onConfirmed = undefined
    next()
  }

  /** The queue of a /queue destination was deleted. A run of SENDs without receipts gets one ERROR. */
  onReturn({ words }: GatewayLink, at: number, _code: number, sequence: number): void {
    const { client } = this
    const bytes = client.bus.port.arena.slab(words[at] as number)
    // The name of the default exchange and the size of the key come first.
    const start = words[at + 1] as number
    const queue = bytes.toString('utf8', start + 2, start + (words[at + 2] as number))
    const isNews = this.forgetQueue(queue)
    const sent = this.receipts[(sequence - this.confirmed) | 0]
    if (sent?.queue === queue) sent.failure = queueDeleted(queue)
    else if (isNews && !client.bus.closed) client.sendError(queueDeleted(queue), undefined)
  }

  onError(event: Extract<ShardEvent, { event: 'channelError' }>): void {
    this.client.fail(refusal(event.error))
  }

  private answer(receipt: string, failure: Failure | undefined): void {
    const { client } = this
    if (client.bus.closed) return
    if (failure !== undefined) client.sendError(failure, receipt)
    else client.sendReceipt(receipt)
  }

  private tooLarge(size: number): Failure {
    const { messageSizeMax } = this.client.settings
    const text = `message size ${size} is larger than configured max size ${messageSizeMax}`
    return preconditionFailed(text)
  }
}

const scan = new PropertyScan()
