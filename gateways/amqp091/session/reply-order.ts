// With direct reply-to and confirms, a reply can be back before its request is confirmed, since the confirm waits for
// the disk and the delivery does not. The library rabbitmq-client expects a reply only after that confirm, and drops
// an earlier one. So the reply waits here for the confirm of the request with the same correlation id.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import { PropertyScan } from '../../../shared/message/properties.ts'
import type { AmqpClient } from './client.ts'
import type { CopiedMessage } from './delivery.ts'
import { copyMessage } from './delivery.ts'

interface HeldReply {
  /** It is sent when so many publishes of the channel are answered. */
  readonly due: number
  readonly bytes: number
  readonly message: CopiedMessage
}

/** What the channels of one connection may keep here. Beyond that, replies are sent as they come. */
export const replyOrderBytesMax: number = 4 * 1024 * 1024
/** About what the objects for one request or reply take. */
const overheadBytes = 128

export class ReplyOrder {
  private readonly client: AmqpClient
  private readonly send: (message: CopiedMessage) => void
  /** The numbers of the unconfirmed requests by their correlation ids, in rising order. */
  private readonly requests: Map<string, number> = new Map()
  private readonly held: HeldReply[] = []

  constructor(client: AmqpClient, send: (message: CopiedMessage) => void) {
    this.client = client
    this.send = send
  }

  /** Notes a request, whose confirm will have the delivery tag `sequence`. `scan` has scanned `props`. */
  onRequest(props: Uint8Array, scan: PropertyScan, sequence: number): void {
    const id = correlationIdOf(props, scan)
    if (id === undefined) return
    if (this.requests.delete(id) || this.charge(id.length + overheadBytes))
      this.requests.set(id, sequence)
  }

  /** Keeps the reply at `link.words[at]` if it has to wait. If false is returned, the caller sends it. */
  hold(link: GatewayLink, at: number): boolean {
    if (this.requests.size === 0) return false
    const { words } = link
    const slab = this.client.arena.slab(words[at] as number)
    const namesSize = words[at + 2] as number
    const propsSize = words[at + 4] as number
    const propsAt = (words[at + 1] as number) + namesSize + (words[at + 3] as number)
    replyScan.scan(slab, propsAt, propsSize)
    const id = correlationIdOf(slab, replyScan)
    const due = (id === undefined ? undefined : this.requests.get(id)) ?? 0
    if (due === 0 && this.held.length === 0) return false
    const bytes = namesSize + propsSize + (words[at + 5] as number) + overheadBytes
    if (!this.charge(bytes)) {
      this.sendHeld(Number.POSITIVE_INFINITY)
      return false
    }
    this.held.push({ due, bytes, message: copyMessage(this.client, link, at) })
    return true
  }

  /** The client was told of its publishes up to `sequence`. */
  onAnswered(sequence: number): void {
    for (const [id, each] of this.requests) {
      if (each > sequence) break
      this.requests.delete(id)
      this.client.replyOrderBytes -= id.length + overheadBytes
    }
    this.sendHeld(sequence)
  }

  /** Sends what is held, and forgets all requests. */
  end(): void {
    this.onAnswered(Number.POSITIVE_INFINITY)
  }

  /** Replies keep their order, so none passes one that still waits. */
  private sendHeld(sequence: number): void {
    const waiting = this.held.findIndex(({ due }) => due > sequence)
    for (const { bytes, message } of this.held.splice(
      0,
      waiting < 0 ? this.held.length : waiting,
    )) {
      this.client.replyOrderBytes -= bytes
      this.send(message)
    }
  }

  private charge(bytes: number): boolean {
    if (this.client.replyOrderBytes + bytes > replyOrderBytesMax) return false
    this.client.replyOrderBytes += bytes
    return true
  }
}

function correlationIdOf(
  props: Uint8Array,
  { correlationIdAt: at, replyToSlotAt: end }: PropertyScan,
): string | undefined {
  return at < 0 ? undefined : decodeUtf8Lossy(props, at, end)
}

const replyScan = new PropertyScan()
