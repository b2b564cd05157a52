// A link on which we send. On the bus it is a consumer of a queue.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { DeliveryEvents } from '../../../shared/bus/gateway-port.ts'
import { LinkFlag } from '../../../shared/bus/wire.ts'
import type { MessageFilter } from '../../../shared/filter/message-filter.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import type { Unsent } from '../../bus/bus-connection.ts'
import { MessageFields } from '../mapping/filter/message-fields.ts'
import type { Amqp10Client } from './client.ts'
import { FilterBacklog } from './filter-backlog.ts'
import { FilteredCredit } from './filtered-credit.ts'
import type { OutgoingTransfers, SendingLink } from './outgoing-transfers.ts'
import { pinEntry, unpinEntry } from './pinned-entry.ts'
import { advance, distance } from './serial-number.ts'

/** What the link needs of its session. */
export interface OutgoingLinkOwner {
  readonly client: Amqp10Client
  readonly busChannel: BusChannel
  readonly transfers: OutgoingTransfers
  /** The shard has ended the consumer. */
  onConsumerEnded(link: OutgoingLink): void
  /** The queue has taken back these deliveries, which were not settled in time. */
  onReleased(link: OutgoingLink, busIds: ReadonlySet<number>): void
  onTooLarge(link: OutgoingLink, size: number): void
  /** Settles a delivery that the client does not want. */
  complete(shard: number, busId: number): void
}

export interface OutgoingLinkOptions {
  readonly name: string
  readonly handle: number
  readonly queue: string
  /** The shard that owns the queue. */
  readonly shard: number
  readonly settled: boolean
  readonly messageSizeMax: number
}

export class OutgoingLink implements DeliveryEvents, SendingLink, Unsent {
  readonly kind: 'outgoing'
  readonly name: string
  readonly handle: number
  readonly settled: boolean
  readonly messageSizeMax: number
  queue: string
  readonly shard: number
  /** The consumer's number on the bus, 0 once it is freed. */
  slot: number
  live: boolean
  /** Whether the queue was created for this link and is deleted with it. */
  dynamic: boolean
  /** While its attach has no answer, a link cannot be detached. */
  isAttaching = false
  private isCancelled = false
  /** The last notice of whether the link is served. A cluster's next leader repeats it. */
  private isActive: boolean | undefined = undefined
  /** The number of deliveries so far, plus credit that was drained. */
  deliveryCount: number
  /** The `deliveryCount` at which the client's credit is used up. */
  private creditEnd: number
  /** The client's credit beyond `creditMax`, which the shard gets when it has used enough. */
  private creditInReserve = 0
  private readonly owner: OutgoingLinkOwner
  private filter: MessageFilter | undefined
  private filteredCredit: FilteredCredit | undefined
  /** Only a link with a filter has one. */
  private backlog: FilterBacklog | undefined
  // The last grant of credit, if it found the ring full.
  private unsentCount: number
  private unsentCredit: number
  private unsentFlags: number

  constructor(owner: OutgoingLinkOwner, options: OutgoingLinkOptions) {
    this.kind = 'outgoing'
    this.owner = owner
    this.name = options.name
    this.handle = options.handle
    this.queue = options.queue
    this.shard = options.shard
    this.settled = options.settled
    this.messageSizeMax = options.messageSizeMax
    this.live = true
    this.dynamic = false
    this.deliveryCount = 0
    this.creditEnd = 0
    this.filter = undefined
    this.filteredCredit = undefined
    this.unsentCount = 0
    this.unsentCredit = -1
    this.unsentFlags = 0
    this.slot = owner.busChannel.addConsumer(this)
  }

  /**
   * From now on the client gets only messages that pass `filter`. Called before any credit is
   * granted.
   */
  setFilter(filter: MessageFilter): void {
    this.filter = filter
    this.filteredCredit = new FilteredCredit()
    this.backlog = new FilterBacklog(this.owner.client.host)
  }

  // HOT: once per delivery
  onDeliver(from: GatewayLink, at: number, busId: number, flags: number): void {
    if (this.live && this.backlog?.admits() === false) this.deliverLater(from, at, busId, flags)
    else this.deliver(from, from.words, at, busId, flags)
  }

  /** The link is no longer live. What has waited for its filter is treated like deliveries that come late. */
  dropBacklog(): void {
    this.backlog?.finish()
  }

  private deliverLater(from: GatewayLink, at: number, busId: number, flags: number): void {
    const entry = pinEntry(from, from.words, at)
    this.defer(() => {
      try {
        this.deliver(from, entry, 0, busId, flags)
      } finally {
        unpinEntry(from, entry)
      }
    })
  }

  private defer(work: () => void): void {
    this.backlog?.defer(() => this.owner.client.bus.guard(work))
  }

  private deliver(
    from: GatewayLink,
    words: Int32Array,
    at: number,
    busId: number,
    flags: number,
  ): void {
    if (!this.live) {
      // The delivery was on its way when the link was detached. It goes back to its queue.
      this.countSkipped(from, words, at)
      if (!this.settled) this.onLateDelivery?.(from.shard, busId)
      return
    }
    if (this.filter !== undefined && !this.passes(this.filter, from, words, at, busId)) return
    this.deliveryCount = advance(this.deliveryCount, 1)
    this.owner.transfers.deliver(this, from, words, at, busId, flags)
    if (this.creditInReserve > 0 && distance(this.creditEnd, this.deliveryCount) < creditMax >> 1)
      this.grant(this.deliveryCount, this.creditLeft(), false, false)
  }

  onCancelled(): void {
    this.isCancelled = true
    if (this.live && !this.isAttaching) this.owner.onConsumerEnded(this)
  }

  onReleased(busIds: readonly number[]): void {
    if (this.live) this.owner.onReleased(this, new Set(busIds))
  }

  onAttached(): void {
    this.isAttaching = false
    if (this.isCancelled) this.onCancelled()
  }

  onLinkState(deliveryCount: number, credit: number, available: number, flags: number): void {
    // The state counts the deliveries before it, so it must not overtake them.
    if (this.backlog?.isEmpty === false)
      this.defer(() => this.sendState(deliveryCount, credit, available, flags))
    else this.sendState(deliveryCount, credit, available, flags)
  }

  private sendState(deliveryCount: number, credit: number, available: number, flags: number): void {
    if (!this.live) return
    const drain = (flags & LinkFlag.drain) !== 0
    if (this.filteredCredit !== undefined) {
      this.sendFilteredState(this.filteredCredit, deliveryCount, available, drain)
      return
    }
    let isActive: boolean | undefined
    if ((flags & (LinkFlag.active | LinkFlag.inactive)) !== 0) {
      isActive = (flags & LinkFlag.active) !== 0
      if (isActive === this.isActive) return
      this.isActive = isActive
    }
    this.deliveryCount = deliveryCount >>> 0
    const left = credit + this.creditInReserve
    this.owner.transfers.flow(this, deliveryCount, left, available, drain, isActive)
  }

  /** The client grants credit. `deliveryCount` is its own count. */
  grant(deliveryCount: number, credit: number, drain: boolean, echo: boolean): void {
    const filtered = this.filteredCredit
    this.unsentCredit = Math.min(credit, creditMax)
    this.creditEnd = advance(deliveryCount, this.unsentCredit)
    this.creditInReserve = drain ? 0 : credit - this.unsentCredit
    this.unsentCount =
      (filtered?.grant(deliveryCount, this.unsentCredit, drain) ?? deliveryCount) | 0
    this.unsentFlags = (drain ? LinkFlag.drain : 0) | (echo ? LinkFlag.echo : 0)
    if (!this.retry()) this.owner.client.bus.retryLater(this)
  }

  /** A cancel may wait behind the connection's publishes, and settled deliveries would be lost until then. */
  revokeCredit(): void {
    this.owner.client.bus.port.link(this.shard).revokeCredit(this.slot, this.deliveryCount | 0)
  }

  /** How many more deliveries the client accepts. */
  creditLeft(): number {
    return Math.max(0, distance(this.creditEnd, this.deliveryCount)) + this.creditInReserve
  }

  retry(): boolean {
    // The number of a link that has ended may belong to another consumer by now.
    if (this.unsentCredit < 0 || !this.live) return true
    const link = this.owner.client.bus.port.link(this.shard)
    if (!link.linkCredit(this.slot, this.unsentCount, this.unsentCredit, this.unsentFlags))
      return false
    this.unsentCredit = -1
    return true
  }

  onTooLarge(size: number): void {
    this.owner.onTooLarge(this, size)
  }

  /** Frees the consumer's number, since no delivery can come for it any more. */
  free(): void {
    this.live = false
    this.owner.client.bus.forget(this)
    if (this.slot !== 0) this.owner.busChannel.removeConsumer(this.slot)
    this.slot = 0
  }

  // Whether a delivery passes the filter. If it does not, it takes no credit of the client.
  private passes(
    filter: MessageFilter,
    from: GatewayLink,
    words: Int32Array,
    at: number,
    busId: number,
  ): boolean {
    const credit = this.filteredCredit as FilteredCredit
    const { bus, host } = this.owner.client
    // The clock of a session stands still during a turn, but that of its gateway does not.
    const start = host.gateway.now()
    const hasPassed = fields.passes(filter, host, bus.port.arena, words, at)
    this.backlog?.charge(host.gateway.now() - start)
    if (hasPassed) {
      credit.onPassed()
      return true
    }
    credit.onFiltered()
    this.countSkipped(from, words, at)
    if (!this.settled) this.owner.complete(from.shard, busId)
    // During a drain, credit is granted again only after the shard's answer.
    if (!credit.draining && credit.left(this.deliveryCount) > 0) this.grantAgain(credit, 0)
    return false
  }

  private sendFilteredState(
    filtered: FilteredCredit,
    shardCount: number,
    available: number,
    drain: boolean,
  ): void {
    const state = filtered.clientState(this.deliveryCount, shardCount, drain)
    if (state === undefined) {
      this.grantAgain(filtered, LinkFlag.drain)
      return
    }
    const { deliveryCount, credit } = state
    this.deliveryCount = deliveryCount
    this.owner.transfers.flow(this, deliveryCount, credit + this.creditInReserve, available, drain)
  }

  private grantAgain(filtered: FilteredCredit, flags: number): void {
    if (this.unsentCredit < 0) this.unsentFlags = 0
    this.unsentCount = advance(this.deliveryCount, filtered.filtered) | 0
    this.unsentCredit = filtered.left(this.deliveryCount)
    this.unsentFlags |= flags
    const { bus, out } = this.owner.client
    bus.retryWhenFlushed(this)
    out.touch()
  }

  /** Counts a delivery that is not sent, so that its part of the window is given back. */
  private countSkipped(from: GatewayLink, words: Int32Array, at: number): void {
    const { bus, out } = this.owner.client
    bus.countDelivery(from.shard, words, at)
    out.touch()
  }

  /**
   * Gets the deliveries that come after the link was detached. It is set if the session goes on.
   */
  onLateDelivery: ((shard: number, busId: number) => void) | undefined
}

/** The largest credit that the shard gets at once, since serial numbers cannot be further apart (RFC 1982). */
const creditMax = 0x7fff_ffff

// Reads the fields of the message for the filter.
const fields = new MessageFields()
