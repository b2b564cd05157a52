// What a shard knows of a consumer, and the order in which the consumers of a queue are served.

import type { TimeoutResponse } from '../../../shared/bus/control.ts'
import type { Lane } from '../../../shared/bus/lane.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { DeathReason } from '../log/delivery-history.ts'
import type { DeliveryBudget } from './delivery-budget.ts'
import type { DeliveryHolder, QueueEnd } from './delivery-holder.ts'
import { LinkCredit } from './link-credit.ts'
import type { Unacked } from './unacked.ts'

/** Reasons why a consumer can't be sent messages now: the bits of `Consumer.blocked`. */
export const Block = {
  /** It has as many unacknowledged deliveries as its prefetch allows. */
  prefetch: 1,
  /** Too much of what was sent to its connection is not written to the socket yet. */
  window: 2,
  /** The ring to its gateway is full, or has all the costly deliveries that it may have (delivery-budget.ts). */
  ring: 4,
  /**
   * Its channel has a global prefetch, and has used up the tokens that the gateway gave this shard.
   */
  token: 8,
  /** The queue has a single active consumer, and that is another one. */
  waiting: 16,
  /** It is an AMQP 1.0 receiver that has granted no credit. */
  credit: 32,
  /** A test has slowed it down (core/embedded/). */
  slowed: 64,
  /** Its channel is giving back very many deliveries (requests/mass-requeue.ts). */
  requeue: 128,
  /** The cluster is changing its leader (requests/kept-deliveries.ts). */
  takeover: 256,
  /** The close of its channel waits in a backlog (requests/mass-requeue.ts). */
  closing: 512,
  /** Its unsettled deliveries take too much of the memory (delivery-memory.ts). */
  memory: 1024,
  /** It has held deliveries for too long, and has not reacted since (requests/delivery-timeouts.ts). */
  timeout: 2048,
} as const

/** The ring from this shard to one gateway thread. */
export interface Outlet {
  readonly lane: Lane
  /**
   * For each slab, how far the gateway must have read the ring before the slab may be used again
   * (see SlabReclaimer).
   */
  readonly lastReference: Float64Array
  /** Consumers to unblock when the ring has room: those with `Block.ring`. */
  readonly stalled: Consumer[]
  readonly deliveryBudget: DeliveryBudget<Consumer>
}

/** How many bytes a connection may still be sent, so that a slow client can't fill the memory. */
export interface Window {
  bytes: number
  /** Consumers to unblock when the client has read more: those with `Block.window`. */
  readonly stalled: Consumer[]
}

/** What a queue needs to know of the channel of a consumer. */
export interface ConsumerChannel {
  /** Number by which its gateway knows it. */
  readonly id: number
  readonly outlet: Outlet
  readonly window: Window
  readonly unacked: Unacked
  /** The gateway converts the headers of deliveries for another protocol. */
  readonly convertsHeaders?: boolean
  /**
   * With a global prefetch (`basic.qos`), each delivery takes one of `tokens`. The gateway hands
   * them out, since the channel's consumers may be on several shards.
   */
  tokenMode: boolean
  tokens: number
  /** Consumers to unblock when there are tokens again: those with `Block.token`. */
  readonly starved: Consumer[]
}

export interface ConsumerOptions {
  readonly tag: string
  readonly noAck: boolean
  readonly exclusive: boolean
  /** Deliveries that it may have unacknowledged; 0: any number. */
  readonly prefetch: number
  readonly priority: number
  /** It is an AMQP 1.0 receiver, which gets nothing until it grants credit. */
  readonly credited?: boolean
  /** Its deliveries tell the position of the message in the queue, or its offset in the stream. */
  readonly positions?: boolean
  readonly timeoutMs?: number | undefined
  readonly onTimeout?: TimeoutResponse | undefined
  /** Those that it was registered with, which operators can look at. */
  readonly arguments?: FieldTable
}

export class Consumer implements DeliveryHolder {
  /** Number by which its gateway knows it. */
  readonly id: number
  readonly channel: ConsumerChannel
  readonly queue: QueueEnd
  readonly tag: string
  readonly noAck: boolean
  readonly exclusive: boolean
  prefetch: number
  readonly priority: number
  /**
   * For how many milliseconds a delivery may stay unacknowledged. 0: for ever; undefined: as the
   * queue says.
   */
  readonly timeoutMs: number | undefined
  /** Undefined, or in any other than a quorum queue: its channel is closed. */
  readonly onTimeout: TimeoutResponse | undefined
  readonly arguments: FieldTable
  /** Only AMQP 1.0 receivers have link credit. */
  readonly link: LinkCredit | undefined
  readonly positions: boolean
  slot: number
  /** Deliveries so far. All but `unacked` of them are settled. */
  delivered: number
  unacked: number
  /** The memory that those take (see DeliveryMemory). */
  heldBytes = 0
  ended: boolean
  blocked: number
  /**
   * Neighbours in the circular list of consumers of its priority. Only consumers that can be served
   * are in it.
   */
  previous: Consumer | undefined
  following: Consumer | undefined

  constructor(id: number, channel: ConsumerChannel, queue: QueueEnd, options: ConsumerOptions) {
    this.id = id
    this.channel = channel
    this.queue = queue
    this.tag = options.tag
    this.noAck = options.noAck
    this.exclusive = options.exclusive
    this.prefetch = options.noAck ? 0 : options.prefetch
    this.priority = options.priority
    this.timeoutMs = options.timeoutMs
    this.onTimeout = options.onTimeout
    this.arguments =
      options.arguments === undefined || options.arguments.length === 0
        ? noArguments
        : options.arguments
    this.link = options.credited === true ? new LinkCredit() : undefined
    this.positions = options.positions === true
    this.slot = 0
    this.delivered = 0
    this.unacked = 0
    this.ended = false
    this.blocked = this.link === undefined ? 0 : Block.credit
    this.previous = undefined
    this.following = undefined
  }
}

/** Hears what the consumers of one queue are sent. */
export interface DeliveryTap {
  /**
   * A message was sent to `channel`; the record of the delivery is at `words[i..]`
   * (shared/bus/wire.ts).
   */
  delivered(channel: ConsumerChannel, words: Int32Array, i: number): void
  /** A consumer is done with the message in `row`, or has given it back; see `Outcome`. */
  settled(row: number, outcome: number): void
  /** The message in `row` was rejected, has expired or was one too many. */
  died(row: number, reason: DeathReason): void
}

/** One empty table for all consumers without arguments. */
const noArguments: FieldTable = []
const noConsumers: ReadonlySet<Consumer> = new Set()

/**
 * The consumers of one priority that can be served, as a circular list; `first` is next in turn.
 */
interface Level {
  readonly priority: number
  first: Consumer | undefined
}

/** The consumers of one queue: all of them in order of registration, and who is next in turn. */
export class ConsumerRing {
  /** An operator has paused the queue, and nobody is served. */
  paused: boolean
  /**
   * The queue has message groups and finds the consumer of each message by `pickAny`; `pick` gives
   * none.
   */
  aside: boolean
  /** Hears of each delivery. Undefined unless the vhost is traced. */
  tap: DeliveryTap | undefined
  /** Highest priority first. A level without consumers in turn is removed, unless it is the only one. */
  private readonly levels: Level[]
  /** Undefined until the first one comes. */
  private members: Set<Consumer> | undefined

  constructor() {
    this.members = undefined
    this.paused = false
    this.aside = false
    this.tap = undefined
    this.levels = []
  }

  get all(): ReadonlySet<Consumer> {
    return this.members ?? noConsumers
  }

  // HOT: once per delivery
  /** The consumer whose turn it is, or undefined when none can be served. */
  pick(): Consumer | undefined {
    if (this.paused || this.aside) return undefined
    return this.pickAny()
  }

  /** `pick` for a queue with message groups. */
  pickAny(): Consumer | undefined {
    if (this.paused) return undefined
    return this.levels[0]?.first
  }

  // HOT: once per delivery
  /**
   * `consumer`, which `pick` gave, has got a message. Now the next one of its priority is in turn.
   */
  served(consumer: Consumer): void {
    if (consumer.following === consumer) return
    const level = this.levels[this.placeOf(consumer.priority)]
    if (level?.first === consumer) level.first = consumer.following
  }

  /** The consumer that registered first. */
  oldest(): Consumer | undefined {
    for (const consumer of this.all) return consumer
    return undefined
  }

  add(consumer: Consumer): void {
    this.members ??= new Set()
    this.members.add(consumer)
    if (consumer.blocked === 0) this.link(consumer)
  }

  remove(consumer: Consumer): void {
    this.members?.delete(consumer)
    if (consumer.following !== undefined) this.unlink(consumer)
  }

  /** Takes the consumer out of turn for one more reason (`Block`). */
  block(consumer: Consumer, reason: number): void {
    if (consumer.blocked === 0 && consumer.following !== undefined) this.unlink(consumer)
    consumer.blocked |= reason
  }

  /** Whether the consumer may be sent a costly delivery now. If not, it is blocked until its turn. */
  admitsCostly(consumer: Consumer): boolean {
    const { deliveryBudget } = consumer.channel.outlet
    if (!deliveryBudget.isSpent) return true
    this.block(consumer, Block.ring)
    deliveryBudget.waiting.push(consumer)
    return false
  }

  /** Like `admitsCostly` for a known cost. If it returns true, the cost is charged and the delivery has to follow. */
  tryCharge(consumer: Consumer, cost: number): boolean {
    if (!this.admitsCostly(consumer)) return false
    consumer.channel.outlet.deliveryBudget.charge(cost)
    return true
  }

  /** Takes back one reason. True when it was the last, so that the consumer can be served again. */
  unblock(consumer: Consumer, reason: number): boolean {
    if ((consumer.blocked & reason) === 0) return false
    consumer.blocked &= ~reason
    if (consumer.blocked !== 0 || consumer.ended) return false
    this.link(consumer)
    return true
  }

  private link(consumer: Consumer): void {
    const level = this.level(consumer.priority)
    const first = level.first
    if (first === undefined) {
      consumer.previous = consumer
      consumer.following = consumer
      level.first = consumer
      return
    }
    // It goes behind the last one and waits for its turn.
    const last = first.previous as Consumer
    consumer.previous = last
    consumer.following = first
    last.following = consumer
    first.previous = consumer
  }

  private unlink(consumer: Consumer): void {
    const place = this.placeOf(consumer.priority)
    const level = this.levels[place] as Level
    const { previous, following } = consumer as { previous: Consumer; following: Consumer }
    if (following === consumer) {
      level.first = undefined
      if (this.levels.length > 1) this.levels.splice(place, 1)
    } else {
      previous.following = following
      following.previous = previous
      if (level.first === consumer) level.first = following
    }
    consumer.previous = undefined
    consumer.following = undefined
  }

  private level(priority: number): Level {
    const { levels } = this
    const place = this.placeOf(priority)
    const found = levels[place]
    if (found?.priority === priority) return found
    const made: Level = { priority, first: undefined }
    if (levels[0]?.first === undefined) levels[0] = made
    else levels.splice(place, 0, made)
    return made
  }

  /** Where the level with this priority is, or would belong. */
  private placeOf(priority: number): number {
    let low = 0
    let high = this.levels.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.levels[middle] as Level).priority > priority) low = middle + 1
      else high = middle
    }
    return low
  }
}
