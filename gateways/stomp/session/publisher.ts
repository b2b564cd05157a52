// Publishes the messages of SEND frames. What was made from the headers of one frame is kept, so a
// client that sends to one destination pays for that only once.

import type { ShardEvent } from '../../../shared/bus/control.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { utf8Size } from '../../../shared/bytes/utf8.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { PropertyScan, propertyFlags } from '../../../shared/message/properties.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import type { Frame } from '../codec/frame.ts'
import type { Route } from '../mapping/destination.ts'
import type { Failure } from '../mapping/failure.ts'
import { messageRejected, processingError, refusal } from '../mapping/failure.ts'
import { writeProperties } from '../mapping/send-properties.ts'
import type { StompClient } from './client.ts'

export class Publisher implements ChannelEvents {
  /** Receipts that wait for the confirm of their message, in order. Undefined stands for that of a COMMIT. */
  private readonly receipts: (string | undefined)[]
  /** A COMMIT with a receipt is being carried out. So many of the first `receipts` are from before it. */
  private commit: { readonly receipt: string; earlier: number; isRejected: boolean } | undefined
  private readonly client: StompClient
  /** Called when the last of these receipts was sent. */
  private onConfirmed: (() => void) | undefined
  // What is stored before the body: exchange and routing key, then properties.
  private readonly head: Writer
  private exchangeAndKeySize: number
  private flags: number

  constructor(client: StompClient) {
    this.receipts = []
    this.client = client
    this.onConfirmed = undefined
    this.head = new Writer(256)
    this.exchangeAndKeySize = 0
    this.flags = 0
  }

  /** Makes the head of the message. It also serves the SENDs that follow with the same headers. */
  prepare(frame: Frame, route: Route, replyTo: string | undefined): Failure | undefined {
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
    this.flags = propertyFlags(scan)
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
    const { publishing } = this.client
    if (publishing === undefined) return true
    const wantsConfirm = receipt !== undefined || this.commit !== undefined
    const flags = wantsConfirm ? this.flags | EntryFlag.confirm : this.flags
    if (
      !publishing.publish(
        flags,
        head.bytes,
        exchangeAndKeySize,
        0,
        head.at - exchangeAndKeySize,
        body,
        at,
        size,
      )
    ) {
      return false
    }
    if (wantsConfirm) this.receipts.push(receipt)
    return true
  }

  beginCommit(receipt: string): void {
    this.commit = { receipt, earlier: this.receipts.length, isRejected: false }
  }

  /** Answers the COMMIT when all messages since `beginCommit` are safe. No frame is read until then. */
  endCommit(): void {
    const { commit } = this
    if (commit === undefined) return
    const answer = (): void => {
      this.commit = undefined
      this.answer(commit.receipt, commit.isRejected)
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
    for (const id of receipts.splice(0, count)) {
      if (id !== undefined) this.answer(id, nack)
      if (commit === undefined) continue
      if (commit.earlier > 0) commit.earlier--
      else commit.isRejected ||= nack
    }
    if (receipts.length > 0 || this.onConfirmed === undefined) return
    const next = this.onConfirmed
    this.onConfirmed = undefined
    next()
  }

  onError(event: Extract<ShardEvent, { event: 'channelError' }>): void {
    this.client.fail(refusal(event.error))
  }

  private answer(receipt: string, isRejected: boolean): void {
    const { client } = this
    if (client.bus.closed) return
    if (isRejected) client.sendError(messageRejected(), receipt)
    else client.sendReceipt(receipt)
  }

  private tooLarge(size: number): Failure {
    const { messageSizeMax } = this.client.settings
    const text = `message size ${size} is larger than configured max size ${messageSizeMax}`
    return refusal({ code: 406, text: `PRECONDITION_FAILED - ${text}` })
  }
}

const scan = new PropertyScan()
