// One channel of a connection. What is published through it keeps its order, its deliveries have
// ids that count up, and an error on it leaves the other channels as they are.
//
// Records keep their order only within the ring to one shard. So when a request goes to another
// shard than the channel's messages and settlements before it, these are fenced first: a fence is
// answered when everything that came before it on that ring has arrived where it was routed.

import type { OpOf, WireArguments } from '../../shared/bus/control.ts'
import type { GatewayLink } from '../../shared/bus/gateway-link.ts'
import type {
  AnswerEvents,
  ChannelListener,
  DeliveryEvents,
  SlotKind,
} from '../../shared/bus/gateway-port.ts'
import { fewSlabsBit, NodeWord } from '../../shared/bus/link.ts'
import type { Answer, RequestName } from '../../shared/bus/replies.ts'
import { contiguousMax } from '../../shared/bus/slab-writer.ts'
import { copyBytes } from '../../shared/bytes/copy.ts'
import type { Gradual } from '../../shared/gradual.ts'
import type { Limit } from '../../shared/limit-names.ts'
import { mixHash, registryShard } from '../../shared/placement.ts'
import type { BusConnection, ConnectionPart, Unsent } from './bus-connection.ts'
import { Wait } from './bus-connection.ts'
import { chargeMemory, objectBytes } from './connection-allowance.ts'
import { workInSteps } from './long-work.ts'
import type { MessagePlace } from './message-place.ts'
import { giveUpPlace, placeMessage } from './message-place.ts'
import type { UnackedTags } from './unacked-tags.ts'

/** What a channel hears from the shards. */
export interface ChannelEvents extends ChannelListener {
  /**
   * The client has published while an alarm is on, so nothing more of it is read. A protocol that
   * can tell its client to stop publishing takes `Wait.alarm` away again and reads on.
   */
  onAlarm?(): void
}

export interface ChannelOptions {
  /** The only shard that the channel talks to. Without it, the channel talks to all. */
  readonly shard?: number
  /**
   * Asks the registry whether the user may have one more channel, and gets its answer. Nothing is
   * read before that. Without it, the shards are only told of the channel.
   */
  readonly onOpened?: (answer: Answer<'openChannel'>) => void
  /** What the client calls the channel. */
  readonly number?: number
  /** The limit of the node that it counts for. */
  readonly limit?: Limit | undefined
}

/** A message that lies in its slab already, but found no room in the ring. */
interface UnsentPublish {
  readonly flags: number
  readonly place: MessagePlace
  readonly exchangeAndKeySize: number
  readonly extraSize: number
  readonly propsSize: number
  readonly bodySize: number
}

export class BusChannel implements ConnectionPart, Unsent {
  readonly connection: BusConnection
  /** Its number on the bus. */
  readonly slot: number
  /**
   * False once the channel or its connection is closed. From then on nothing is sent, and answers
   * are ignored.
   */
  open: boolean
  /** The link to the shard that takes its messages. `ingress` chooses it. */
  link: GatewayLink | undefined
  private readonly events: ChannelEvents
  /** The only shard that the channel talks to, -1 for all. */
  private readonly shard: number
  /** How many messages were sent to the shard. */
  published: number
  /** How many of them the last fence has covered. */
  private fenced: number
  /** For each shard: 1 if deliveries from it were settled since the last fence. */
  private settled: Uint8Array | undefined
  private unsent: readonly UnsentPublish[]
  /** How many requests have no answer yet. */
  private awaited: number
  /**
   * While a request waits for its fences: the requests that came after it and may not overtake it.
   */
  private behindFences: (() => void)[] | undefined
  private consumers: number[] | undefined
  private released: boolean

  /** Opens a channel on an open connection. */
  constructor(connection: BusConnection, events: ChannelEvents, options: ChannelOptions = {}) {
    this.connection = connection
    this.slot = connection.port.channels.add(events)
    this.open = true
    this.link = undefined
    this.events = events
    this.shard = options.shard ?? -1
    this.published = 0
    this.fenced = 0
    this.settled = undefined
    this.unsent = none
    this.awaited = 0
    this.behindFences = undefined
    this.consumers = undefined
    this.released = false
    connection.add(this)
    this.tellShards(options)
    chargeMemory(connection, objectBytes)
  }

  /**
   * The link to the shard that takes the channel's messages. It is chosen at the first publish, by
   * where that goes, and stays the same, so that messages keep their order.
   */
  ingress(exchange: string, routingKey: string): GatewayLink {
    if (this.link !== undefined) return this.link
    this.link = this.connection.port.link(this.ingressShard(exchange, routingKey))
    return this.link
  }

  private ingressShard(exchange: string, routingKey: string): number {
    const { connection, shard, slot } = this
    if (shard >= 0) return shard
    return exchange === ''
      ? connection.shardOf(routingKey)
      : mixHash(slot) % connection.port.shardCount
  }

  // HOT: once per publish
  /**
   * Publishes a message to the channel's link. `head` holds what comes before the body: exchange
   * and routing key, parts that only one protocol has, and properties (see shared/bus/wire.ts).
   * False means that there is no memory for it now. Nothing has happened then, and the caller tries
   * again once `Wait.bus` has ended.
   */
  publish(
    flags: number,
    head: Uint8Array,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    body: Uint8Array,
    at: number,
    bodySize: number,
  ): boolean {
    const { connection } = this
    const { slabs } = this.link as GatewayLink
    const { arena } = connection.port
    const headSize = exchangeAndKeySize + extraSize + propsSize
    if (headSize + bodySize > contiguousMax) {
      const place = placeMessage(arena, slabs, headSize, body, at, bodySize)
      if (place === undefined) {
        connection.waits |= Wait.bus
        return false
      }
      copyBytes(head, 0, arena.slab(place.slab), place.at, headSize)
      this.announceLarge(flags, place, exchangeAndKeySize, extraSize, propsSize, bodySize)
      return true
    }
    if (!slabs.take(headSize + bodySize)) {
      connection.waits |= Wait.bus
      return false
    }
    const { slab, at: to } = slabs
    const bytes = arena.slab(slab)
    copyBytes(head, 0, bytes, to, headSize)
    copyBytes(body, at, bytes, to + headSize, bodySize)
    this.announce(flags, slab, to, exchangeAndKeySize, extraSize, propsSize, bodySize)
    return true
  }

  // HOT: once per publish
  /**
   * Does the same as `publish` for a message that lies in a slab already, in room that was taken
   * through the channel's link. If the ring is full, the message is sent later, and nothing is read
   * before that.
   */
  announce(
    flags: number,
    slab: number,
    at: number,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    bodySize: number,
  ): void {
    const link = this.link as GatewayLink
    if (
      this.unsent.length === 0 &&
      link.publish(this.slot, flags, slab, at, exchangeAndKeySize, extraSize, propsSize, bodySize)
    ) {
      this.onPublished()
    } else {
      const place = { slab, at, extents: none }
      this.keep({ flags, place, exchangeAndKeySize, extraSize, propsSize, bodySize })
    }
  }

  /** Does the same as `announce` for a message that lies in several slabs (see `placeMessage`). */
  announceLarge(
    flags: number,
    place: MessagePlace,
    exchangeAndKeySize: number,
    extraSize: number,
    propsSize: number,
    bodySize: number,
  ): void {
    const publish = { flags, place, exchangeAndKeySize, extraSize, propsSize, bodySize }
    if (this.unsent.length > 0 || !this.send(publish)) this.keep(publish)
  }

  // HOT: once per acknowledgement
  /**
   * Settles a delivery, or (`upTo`) all deliveries from this shard up to it. If the ring is full,
   * the settlement is sent later, and nothing is read before that.
   */
  settle(shard: number, deliveryId: number, outcome: number, upTo: boolean): void {
    if (!this.open) return
    this.noteSettled(shard)
    this.connection.settle(shard, this.slot, deliveryId, outcome, upTo)
  }

  /**
   * Settles all unacknowledged deliveries up to `tag`, or all if it is 0. One record for each shard
   * is enough, since delivery ids rise with the tags. False if there is no such delivery.
   */
  settleRange(unacked: UnackedTags, tag: number, outcome: number): boolean {
    const { shardCount } = this.connection.port
    if (lastIds.length < shardCount) {
      lastIds = new Int32Array(shardCount)
      present = new Uint8Array(shardCount)
    }
    present.fill(0)
    if (!unacked.takeRange(tag, lastIds, present)) return false
    for (let shard = 0; shard < shardCount; shard++) {
      if (present[shard] === 1) this.settle(shard, lastIds[shard] as number, outcome, true)
    }
    return true
  }

  /**
   * Settles a delivery, and adds `headers` to its message if the queue can keep them (quorum
   * queues).
   */
  modify(shard: number, deliveryId: number, outcome: number, headers: WireArguments): void {
    const { slot } = this
    this.noteSettled(shard)
    const op = { op: 'modify', channel: slot, delivery: deliveryId, outcome, headers } as const
    this.connection.port.notify(shard, op)
  }

  /** Adds a consumer, whose deliveries go to `events`, and returns its number on the bus. */
  addConsumer(events: DeliveryEvents): number {
    const slot = this.connection.port.consumers.add(events)
    if (this.consumers === undefined) this.consumers = [slot]
    else this.consumers.push(slot)
    chargeMemory(this.connection, objectBytes)
    return slot
  }

  /**
   * Frees the number of a consumer. The shard must have said before that the consumer is gone, or
   * never was: otherwise deliveries that are still on their way would reach the next owner of the
   * number. The numbers of the other consumers are freed with the channel.
   */
  removeConsumer(slot: number): void {
    const at = this.consumers?.lastIndexOf(slot) ?? -1
    if (at < 0) return
    this.consumers?.splice(at, 1)
    this.connection.port.consumers.remove(slot)
  }

  /** Whether a request of the channel has no answer yet. */
  isAwaiting(): boolean {
    return this.awaited > 0
  }

  /**
   * Sends a request after everything that the channel has published and settled. Nothing more is
   * read before its answer. If the channel is closed meanwhile, `done` is not called. If the queue
   * `isElsewhere`, the request follows it. Only `consume` does not, since a consumer is bound to its shard.
   */
  request<K extends RequestName>(
    shard: number,
    op: OpOf<K>,
    done: (answer: Answer<K>) => void,
  ): void {
    this.sendBehindOthers(shard, op, { onReply: done })
  }

  /**
   * As `request`, for one that only reads and may have a long answer, which is handled in steps. It does not wait for
   * earlier publishes.
   */
  requestCostly<K extends RequestName>(
    shard: number,
    op: OpOf<K>,
    handle: (answer: Answer<K>) => Gradual<void>,
  ): void {
    const { connection } = this
    this.beginWait()
    connection.port.costlyRequests.add((onHandled) => {
      if (!this.open) return false
      const onReply = (answer: Answer<K>): void => {
        if (!this.endWait()) return onHandled()
        connection.guard(() => workInSteps(connection, this.whileOpen(handle(answer), onHandled)))
      }
      connection.port.request(shard, op, { onReply })
      return true
    })
  }

  private *whileOpen(work: Gradual<void>, onEnd: () => void): Gradual<void> {
    try {
      while (this.open && work.next().done !== true) yield
    } finally {
      onEnd()
    }
  }

  /**
   * Takes one message from a queue, with the order that `request` keeps. `events` get the message
   * or the refusal.
   */
  get(queue: string, noAck: boolean, events: AnswerEvents<'get'>): void {
    const shard = this.connection.shardOf(queue)
    this.sendBehindOthers(shard, { op: 'get', channel: this.slot, queue, noAck }, events)
  }

  /**
   * Calls `next` when all messages that the channel has published have arrived where they were
   * routed, and the gateway knows which were refused or returned.
   */
  fence(next: () => void): void {
    this.connection.whenSent(() => this.passFences(this.takeFences(-1, true), next))
  }

  /**
   * Closes the channel. Deliveries that are not settled go back to their queues; `done` is called
   * when that has happened. Published messages may still be on their way, unless `fence` was called
   * before. Does nothing if the channel is closed already.
   */
  close(done: () => void): void {
    if (!this.open) return
    this.shut()
    const { port } = this.connection
    const op = { op: 'closeChannel', channel: this.slot } as const
    const onReply = (): void => {
      this.release()
      this.connection.guard(done)
    }
    if (this.shard < 0) port.requestAll(op, onReply)
    else port.request(this.shard, op, { onReply })
  }

  /** For ConnectionPart. */
  shut(): void {
    if (!this.open) return
    const { connection } = this
    this.open = false
    while (this.endWait()) {
      // Ends all waits of the channel, since its answers are ignored from now on.
    }
    for (const { place } of this.unsent) giveUpPlace((this.link as GatewayLink).slabs, place)
    this.unsent = none
    connection.forget(this)
    connection.dropSettlements(this.slot)
  }

  /** For ConnectionPart. */
  release(): void {
    if (this.released) return
    this.released = true
    const { connection } = this
    for (const slot of this.consumers ?? none) connection.port.consumers.remove(slot)
    this.consumers = undefined
    connection.port.channels.remove(this.slot)
    connection.remove(this)
  }

  /** For ConnectionPart. */
  owns(kind: SlotKind, slot: number): boolean {
    return kind === 'channel' ? slot === this.slot : this.consumers?.includes(slot) === true
  }

  /** For Unsent: sends the messages that found the ring full. */
  retry(): boolean {
    for (let next = this.unsent[0]; next !== undefined; next = this.unsent[0]) {
      if (!this.send(next)) {
        this.waitIfSlabsAreFew()
        return false
      }
      this.unsent = this.unsent.slice(1)
    }
    return true
  }

  /**
   * Has to be called by code that puts a message into the ring of the channel's link without this
   * class.
   */
  // HOT: once per publish
  onPublished(): void {
    this.published++
    // A plain read is enough: it does not matter if an alarm stops the client one message later.
    if (this.connection.port.nodeWords[NodeWord.alarms] !== 0) this.waitForAlarm()
  }

  private waitForAlarm(): void {
    this.connection.waits |= Wait.alarm
    // The caller has yet to forget the message. If it were interrupted, it would free its room twice.
    try {
      this.events.onAlarm?.()
    } catch (error) {
      this.connection.onFault(error)
    }
  }

  private tellShards({ limit, number, onOpened }: ChannelOptions): void {
    const { connection, shard, slot } = this
    const { port } = connection
    const op = {
      op: 'openChannel',
      connection: connection.slot,
      channel: slot,
      ...(number === undefined ? {} : { number }),
      ...(limit && { limit }),
    } as const
    for (let each = 0; each < port.shardCount; each++) {
      if (shard >= 0 && shard !== each) continue
      if (onOpened !== undefined && each === registryShard) {
        this.beginWait()
        port.request(each, op, new EndOfWait<'openChannel'>(this, op, { onReply: onOpened }))
      } else port.notify(each, op)
    }
  }

  private sendBehindOthers<K extends RequestName>(
    shard: number,
    op: OpOf<K>,
    sink: AnswerEvents<K>,
  ): void {
    const { connection } = this
    this.beginWait()
    // An error of an earlier publish must close the channel before anything is declared through it.
    // For requests that name the channel, the shard itself takes care of that.
    const fenceSameRing = !('channel' in op)
    connection.whenSent(() => {
      this.passFences(this.takeFences(shard, fenceSameRing), () => {
        if (!this.open) return
        connection.port.request(shard, op, new EndOfWait(this, op, sink))
        connection.waitForRoom(shard)
      })
    })
  }

  /** Hands an answer to `sink`, or asks again where the queue is. */
  onAnswer<K extends RequestName>(op: OpOf<K>, answer: Answer<K>, sink: AnswerEvents<K>): void {
    const asked: OpOf<RequestName> = op
    if (answer.error?.isElsewhere && asked.op !== 'consume' && 'queue' in asked)
      this.sendBehindOthers(this.connection.shardOf(asked.queue ?? ''), op, sink)
    else sink.onReply(answer)
  }

  /**
   * The shards to fence before a request to `shard` (-1 for a request to all). They count as fenced
   * from now on. `fenceSameRing` asks for a fence even where one ring carries both, so that their order is
   * certain anyway.
   */
  private takeFences(shard: number, fenceSameRing: boolean): readonly number[] {
    const { link, settled } = this
    const { shardCount } = this.connection.port
    const published = this.published !== this.fenced
    this.fenced = this.published
    if ((!published && settled === undefined) || (shardCount === 1 && !fenceSameRing)) return none
    const fences: number[] = []
    for (let i = 0; i < shardCount; i++) {
      // A settlement keeps its place before a request on the same ring. A publish does not: its
      // message may be forwarded to other shards.
      const settledElsewhere = settled?.[i] === 1 && shard >= 0 && shard !== i
      if ((published && i === link?.shard) || settledElsewhere) fences.push(i)
    }
    settled?.fill(0)
    return fences
  }

  private passFences(fences: readonly number[], next: () => void): void {
    if (this.behindFences !== undefined) {
      this.behindFences.push(() => this.passFences(fences, next))
      return
    }
    let left = fences.length
    if (left === 0) {
      next()
      return
    }
    this.behindFences = []
    const onReply = (): void => {
      left--
      if (left > 0) return
      const behind = this.behindFences ?? none
      this.behindFences = undefined
      for (const each of [next, ...behind]) this.connection.guard(each)
    }
    const op = { op: 'fence', channel: this.slot } as const
    for (const shard of fences) this.connection.port.request(shard, op, { onReply })
  }

  // HOT: once per acknowledgement
  private noteSettled(shard: number): void {
    this.settled ??= new Uint8Array(this.connection.port.shardCount)
    this.settled[shard] = 1
  }

  private keep(publish: UnsentPublish): void {
    this.unsent = [...this.unsent, publish]
    this.connection.retryLater(this)
    this.waitIfSlabsAreFew()
  }

  /** A message that is held back then may wait as long as the alarm lasts, so its client has to be told. */
  private waitIfSlabsAreFew(): void {
    const alarms = this.connection.port.nodeWords[NodeWord.alarms] as number
    if ((alarms & fewSlabsBit) !== 0) this.waitForAlarm()
  }

  private send(publish: UnsentPublish): boolean {
    const { flags, place, exchangeAndKeySize, extraSize, propsSize, bodySize } = publish
    const sent = (this.link as GatewayLink).publishExtents(
      this.slot,
      flags,
      place.slab,
      place.at,
      exchangeAndKeySize,
      extraSize,
      propsSize,
      bodySize,
      place.extents,
    )
    if (sent) this.onPublished()
    return sent
  }

  private beginWait(): void {
    this.awaited++
    this.connection.beginChannelWait()
  }

  /** An answer has come. False if the channel does not wait for it any more. */
  endWait(): boolean {
    if (this.awaited === 0) return false
    this.awaited--
    this.connection.endChannelWait()
    return true
  }
}

/** Ends the wait for an answer, then hands it on. */
class EndOfWait<K extends RequestName> implements AnswerEvents<K> {
  private readonly channel: BusChannel
  private readonly op: OpOf<K>
  private readonly sink: AnswerEvents<K>

  constructor(channel: BusChannel, op: OpOf<K>, sink: AnswerEvents<K>) {
    this.channel = channel
    this.op = op
    this.sink = sink
  }

  onReply(answer: Answer<K>): void {
    const { channel, op, sink } = this
    if (channel.endWait()) channel.connection.guard(() => channel.onAnswer(op, answer, sink))
  }

  onGot(link: GatewayLink, at: number, deliveryId: number, flags: number, ready: number): void {
    if (this.channel.endWait())
      this.channel.connection.guard(() => this.sink.onGot?.(link, at, deliveryId, flags, ready))
  }
}

const none: readonly never[] = []

// Used by `settleRange` only, for each shard: the last delivery id, and 1 if there is one.
let lastIds = new Int32Array(0)
let present = new Uint8Array(0)
