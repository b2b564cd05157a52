// A stream does not deliver again what is given back to it. So this stands in front of a shovel's destination,
// keeps a copy of each message of a stream until it is confirmed, and retries refused ones, one at a time.

import { ConfirmOrder } from '../runtime/confirm-order.ts'
import type { Destination, DestinationEvents, Settlement, Transform } from '../runtime/ends.ts'
import type { ForwarderOwner } from '../runtime/forwarder.ts'
import { retryMsAfter } from '../runtime/forwarder.ts'
import type { LinkMessage } from '../runtime/message.ts'
import { hasOffset } from './stream-place.ts'

/** No further message is taken while the copies have more bytes than this. */
const keptBytesMax = 32 * 1024 * 1024

interface Kept {
  readonly sequence: number
  readonly message: LinkMessage
}

export class StreamRetries implements Destination, DestinationEvents {
  private readonly owner: ForwarderOwner
  private readonly destination: Destination
  private readonly order: ConfirmOrder
  /** Undefined before the start and after the stop. */
  private events: DestinationEvents | undefined
  private isStream: boolean | undefined
  /** Both lists have the oldest message first. */
  private readonly unanswered: Kept[] = []
  private readonly refused: Kept[] = []
  private keptBytes = 0
  /** It is 0 unless the last answer was a refusal. */
  private refusals = 0
  private isRetryOut = false
  private timer: NodeJS.Timeout | undefined

  constructor(owner: ForwarderOwner, destination: Destination) {
    this.owner = owner
    this.destination = destination
    this.order = new ConfirmOrder((count, settlement) => this.events?.onSettled(count, settlement))
  }

  /** This has to be the first transform. If it takes a queue for a stream, that costs only the copies. */
  readonly detect: Transform = (message) => {
    this.isStream ??= hasOffset(message)
    return true
  }

  start(events: DestinationEvents): void {
    this.events = events
    this.destination.start(this)
  }

  stop(): void {
    this.events = undefined
    clearTimeout(this.timer)
  }

  // HOT: once per message
  send(message: LinkMessage): boolean {
    if (this.isStream !== true) return this.destination.send(message)
    if (this.refused.length > 0 || this.isRetryOut || this.keptBytes > keptBytesMax) return false
    if (!this.destination.send(message)) return false
    this.unanswered.push({ sequence: ++this.order.sent, message: message.copy() })
    this.keptBytes += message.size()
    return true
  }

  isBlocked(): boolean {
    return this.refusals > 0 || this.destination.isBlocked()
  }

  onSettled(count: number, settlement: Settlement): void {
    if (this.isStream !== true || this.events === undefined)
      return this.events?.onSettled(count, settlement)
    const answered = this.unanswered.splice(0, count)
    if (settlement === 'refused') this.onRefused(answered)
    else this.onTaken(answered, settlement)
    this.isRetryOut = false
    this.onReady()
  }

  onReady(): void {
    const next = this.refused[0]
    if (next === undefined || this.events === undefined) return this.events?.onReady()
    if (this.timer !== undefined || this.unanswered.length > 0) return
    this.owner.host.flushSoon()
    try {
      this.isRetryOut = this.destination.send(next.message)
      if (this.isRetryOut) this.unanswered.push(this.refused.shift() as Kept)
    } catch (error) {
      this.owner.fail(error)
    }
  }

  private onRefused(answered: readonly Kept[]): void {
    if (this.isRetryOut) this.refused.unshift(...answered)
    else for (const kept of answered) this.refused.push(kept)
    this.refusals = this.isRetryOut ? this.refusals + 1 : 1
    this.timer ??= setTimeout(() => {
      this.timer = undefined
      this.onReady()
    }, retryMsAfter(this.refusals))
  }

  /** Messages that are on their way together have consecutive numbers, since a retry goes alone. */
  private onTaken(answered: readonly Kept[], settlement: Settlement): void {
    const first = answered[0]?.sequence ?? 0
    for (const { message } of answered) this.keptBytes -= message.size()
    this.refusals = 0
    this.order.settle(first, first + answered.length - 1, settlement)
  }
}
