// Sends messages of QoS 1 and 2 to a client, from the queues that it consumes.
//
//   QoS 1   PUBLISH -> PUBACK -> settled
//   QoS 2   PUBLISH -> PUBREC -> (noted on disk) -> PUBREL -> PUBCOMP -> settled, note removed
//
// A message's packet id follows from its position in the session's queue (see inflight.ts). So a
// message that comes again after a reconnect or a crash has the same id as before, and no id has to
// be written to disk. The note on disk says that the client has received the message: from then on
// PUBREL is repeated, not PUBLISH. Messages of QoS 2 from a shared subscription are moved to a
// queue of the session first, and have their position there (see shared-qos2.ts).
//
// A position is final once the message is on disk. Before that, a crash could give it to another
// message. So a message of QoS 2 waits until it is on disk, if the session can outlive a crash.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { EntryFlag, entryWords, extentWords, Outcome } from '../../../shared/bus/wire.ts'
import { numberAt } from '../../../shared/bytes/words.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { givenShardOf, idOfPosition } from '../../../shared/message/mqtt-qos2-queues.ts'
import { EMPTY_TABLE } from '../../../shared/message/value.ts'
import { PacketType, Reason } from '../codec/constants.ts'
import type { Client } from './client.ts'
import { ConsumedQueue } from './consumed-queue.ts'
import { Inflight, InflightState, noDelivery } from './inflight.ts'
import type { MessageView } from './message-view.ts'
import type { PublishForm } from './publish-writer.ts'
import { newPublishForm, packetSize, writePublish } from './publish-writer.ts'
import { SendWindow } from './send-window.ts'
import type { InflightStore } from './session-record.ts'
import type { SharedQos2 } from './shared-qos2.ts'
import type { Subscription, Wish } from './subscription.ts'
import { wishOf } from './subscription.ts'
import { WaitingDeliveries, waitingHead } from './waiting-deliveries.ts'

export class Outbound {
  readonly inflight: Inflight
  /** The position behind the last message of the session's queue that was sent. */
  sentTo: number
  /**
   * `sentTo` of the earlier connection: a message before this position may have been sent already.
   */
  sentBefore: number
  private readonly client: Client
  private readonly view: MessageView
  private readonly store: InflightStore
  private readonly consumedQueues: ConsumedQueue[]
  /** Deliveries that wait until the client can take more, or until their packet ids are free. */
  private readonly waiting: WaitingDeliveries
  /** The same maps as `ConsumedQueue.released`, by the `givenShard` of the queue. */
  private readonly released: Map<number, Map<number, number>>
  /** Completed messages whose note can be removed once their settlement is on disk. */
  private settled: { readonly shard: number; readonly packetId: number }[]
  private syncing: boolean
  /** A message of QoS 2 was settled, and nobody waits until that is on disk. */
  private hasUnsyncedQos2 = false
  /** Called when the client has acknowledged something. */
  onAcknowledged: () => void
  /** Takes over the QoS 2 messages of shared subscriptions before they are sent. */
  sharedQos2: SharedQos2 | undefined
  /** How many messages of QoS 1 and 2 the client may have before it acknowledges some. */
  private readonly window: SendWindow
  private pauses = 0
  private isResumed = false
  private lastTopic: string
  private lastWish: Wish | undefined

  constructor(client: Client, view: MessageView, store: InflightStore) {
    this.client = client
    this.view = view
    this.store = store
    this.inflight = new Inflight()
    this.consumedQueues = []
    this.waiting = new WaitingDeliveries(client.bus.port)
    this.released = new Map()
    this.settled = []
    this.syncing = false
    this.onAcknowledged = () => undefined
    this.sharedQos2 = undefined
    this.window = new SendWindow(client.settings.prefetch, client.receiveMaximum)
    this.sentTo = 0
    this.sentBefore = Number.POSITIVE_INFINITY
    this.lastTopic = ''
    this.lastWish = undefined
  }

  /**
   * Consumes a queue. An error says that the client has no permission, or that the queue is
   * gone. `givenShard` is explained at ConsumedQueue.
   */
  consume(
    queue: string,
    shared: Subscription | undefined,
    done: (error: Refusal | undefined) => void,
    givenShard: number = -1,
  ): void {
    const { client } = this
    const { bus } = client
    if (bus.closed) return
    const channel = client.busChannel()
    const shard = bus.shardOf(queue)
    const index = this.indexFor(queue)
    // The notes name positions in the session's own queues, of which a shared queue says nothing.
    const released = shared === undefined ? this.releasedIn(givenShard) : new Map()
    const consumed = new ConsumedQueue(this, index, queue, shard, shared, givenShard, released)
    this.consumedQueues[index] = consumed
    consumed.slot = channel.addConsumer(consumed)
    if (shared === undefined) consumed.prefetch = prefetchFor(this.window.least)
    const op = {
      op: 'consume',
      channel: channel.slot,
      consumer: consumed.slot,
      queue,
      tag: client.session,
      noAck: false,
      exclusive: false,
      prefetch: consumed.prefetch,
      positions: true,
      arguments: EMPTY_TABLE,
    } as const
    bus.requestMeanwhile(shard, op, (reply) => {
      if (reply.error !== undefined) this.drop(consumed)
      else this.forgetCompleted(consumed)
      if (reply.error?.isElsewhere) this.consume(queue, shared, done, givenShard)
      else done(reply.error)
    })
  }

  /** A consumer that was cancelled keeps its index as long as the client may acknowledge messages from it. */
  private indexFor(queue: string): number {
    const { consumedQueues, inflight } = this
    const known = consumedQueues.find((consumed) => consumed.queue === queue)
    if (known !== undefined) return known.index
    const ended = consumedQueues.filter(({ shared, slot }) => shared !== undefined && slot === 0)
    if (ended.length === 0) return consumedQueues.length
    const used = new Set(this.waiting.queueIndexes())
    inflight.forEach((_, slot) => {
      used.add(inflight.queueIndexes[slot] as number)
    })
    return ended.find(({ index }) => !used.has(index))?.index ?? consumedQueues.length
  }

  /** Stops consuming a queue. */
  cancel(queue: string, done: () => void): void {
    const { client } = this
    const consumed = this.consumedQueues.find((each) => each.queue === queue && each.slot !== 0)
    if (consumed === undefined) return done()
    const channel = client.busChannel().slot
    const op = { op: 'cancel', channel, consumer: consumed.slot } as const
    consumed.isCancelling = true
    client.bus.requestMeanwhile(consumed.shard, op, () => {
      // Messages that the client has not acknowledged stay with it until it does.
      this.drop(consumed)
      done()
    })
  }

  consumes(queue: string): boolean {
    return this.consumedQueues.some((consumed) => consumed.queue === queue && consumed.slot !== 0)
  }

  /** The subscriptions have changed, so what they made of the last topic no longer counts. */
  forgetWishes(): void {
    this.lastWish = undefined
    this.lastTopic = ''
  }

  /**
   * Repeats PUBREL for the messages that the client had received, but not completed, when its last
   * connection ended.
   */
  resume(received: readonly { readonly packetId: number; readonly position: number }[]): void {
    this.isResumed = true
    for (const { packetId, position } of received) {
      const givenShard = givenShardOf(packetId, this.client.bus.port.shardCount)
      this.releasedIn(givenShard).set(position, packetId)
      this.inflight.add(packetId, 2, noQueue, noDelivery, position, InflightState.released)
      this.client.ack(PacketType.pubrel, packetId, 0)
    }
  }

  // HOT: once per delivery
  onDeliver(
    consumed: ConsumedQueue,
    link: GatewayLink,
    at: number,
    deliveryId: number,
    flags: number,
  ): void {
    const { client } = this
    const { words } = link
    client.bus.countDelivery(link.shard, words, at)
    client.out.touch()
    if (!client.live) return
    if (consumed.givenShard >= 0) this.sharedQos2?.onDelivered(consumed.givenShard)
    if (consumed.shared === undefined && client.durable) {
      consumed.arrivedTo = Math.max(consumed.arrivedTo, positionIn(words, at) + 1)
    }
    if (this.waiting.count > 0 || !this.deliver(consumed, link, words, at, deliveryId, flags)) {
      this.waiting.push(consumed.index, link.shard, words, at, deliveryId, flags)
    }
  }

  /** The queue was deleted. */
  onCancelled(consumed: ConsumedQueue): void {
    if (!consumed.isCancelling) this.drop(consumed)
    if (consumed.shared === undefined && this.client.live) {
      this.client.owner.disconnect(Reason.administrativeAction, 'the queue of the session is gone')
    }
  }

  /** The client has a message of QoS 1. */
  onPuback(packetId: number, reason: number): void {
    const slot = this.inflight.find(packetId)
    if (slot < 0 || this.inflight.qos[slot] !== 1) return
    this.adaptWindow(this.consumedQueues[this.inflight.queueIndexes[slot] as number])
    this.settleAndForget(slot, reason >= Reason.unspecified ? Outcome.discard : Outcome.complete)
    this.goOn()
  }

  // HOT: once per PUBACK
  /** Counts an acknowledgement. If the window has become much larger or smaller, the shard is told. */
  private adaptWindow(consumed: ConsumedQueue | undefined): void {
    const now = this.client.host.now()
    this.window.onAcknowledged(now)
    if (consumed === undefined || consumed.shared !== undefined || consumed.slot === 0) return
    const prefetch = prefetchFor(this.window.size(now))
    if (prefetch < consumed.prefetch * 1.5 && prefetch > consumed.prefetch / 2) return
    consumed.prefetch = prefetch
    this.client.bus.port.notify(consumed.shard, {
      op: 'setPrefetch',
      consumer: consumed.slot,
      prefetch,
    })
  }

  /** The client has received a message of QoS 2. */
  onPubrec(packetId: number, reason: number): void {
    const { client, inflight } = this
    const slot = inflight.find(packetId)
    if (slot < 0 || inflight.qos[slot] !== 2) {
      // It may be for a message of an earlier connection that has not come again yet. After a PUBREL, the client
      // would take that for a new one. Without one, it answers the repeated PUBLISH.
      if (!this.isResumed) client.ack(PacketType.pubrel, packetId, Reason.packetIdNotFound)
      return
    }
    if (inflight.state[slot] === InflightState.received) return
    if (inflight.state[slot] === InflightState.released) {
      client.ack(PacketType.pubrel, packetId, 0)
    } else if (reason >= Reason.unspecified) {
      this.settleAndForget(slot, Outcome.discard)
      this.goOn()
    } else {
      inflight.state[slot] = InflightState.received
      const position = inflight.positions[slot] as number
      const goOn = (): void => {
        // The table may have grown meanwhile, which moves its slots.
        inflight.state[inflight.find(packetId)] = InflightState.released
        client.ack(PacketType.pubrel, packetId, 0)
      }
      if (client.durable && position > 0) this.store.putReleased(packetId, position, goOn)
      else if (this.isRetained(slot)) {
        this.store.putSent({ packetId, qos: 2, id: 0, message: undefined }, goOn)
      } else goOn()
    }
  }

  /** The client has completed a message of QoS 2. */
  onPubcomp(packetId: number): void {
    const { client, inflight } = this
    const slot = inflight.find(packetId)
    if (slot < 0 || inflight.state[slot] !== InflightState.released) return
    const position = inflight.positions[slot] as number
    const deliveryId = inflight.deliveryIds[slot] as number
    const shard = this.shardOf(slot)
    if (!client.durable || position === 0) {
      if (deliveryId !== noDelivery) this.hasUnsyncedQos2 = true
      this.settleAndForget(slot, Outcome.complete)
    } else if (deliveryId === noDelivery) {
      // The delivery of this message may still come again, so its note stays (see `forgetCompleted`).
      inflight.remove(slot)
      const givenShard = givenShardOf(packetId, client.bus.port.shardCount)
      this.releasedIn(givenShard).set(position, -packetId)
    } else {
      this.settleAndForget(slot, Outcome.complete)
      this.settled.push({ shard, packetId })
      this.sync()
    }
    this.goOn()
  }

  /**
   * Takes up a retained message that was sent on an earlier connection. `released` says that the
   * client has received it.
   */
  resumeRetained(packetId: number, qos: number, released: boolean): void {
    const state = released ? InflightState.released : InflightState.published
    this.inflight.add(packetId, qos, noQueue, noDelivery, 0, state)
    if (released) this.client.ack(PacketType.pubrel, packetId, 0)
  }

  /** A packet id for a message that is in no queue, or 0 if the client can take no more now. */
  takeId(qos: number): number {
    const { inflight } = this
    if (this.waiting.count > 0 || inflight.count >= this.window.least) return 0
    const packetId = inflight.unused()
    if (packetId !== 0) inflight.add(packetId, qos, noQueue, noDelivery, 0, InflightState.published)
    return packetId
  }

  /** Makes deliveries wait until the returned function is called. */
  pause(): () => void {
    this.pauses++
    return () => {
      if (--this.pauses === 0 && this.client.live) this.goOn()
    }
  }

  /** Gives back an id whose packet is not sent after all. */
  returnId(packetId: number): void {
    const slot = this.inflight.find(packetId)
    if (slot >= 0) this.inflight.remove(slot)
  }

  /** Whether a new leader of a cluster could deliver a message of QoS 2 that the client was sent already. */
  hasOpenQos2(): boolean {
    let isOpen = this.syncing || this.hasUnsyncedQos2 || this.sharedQos2?.isInUse === true
    this.inflight.forEach((_, slot) => {
      if (this.inflight.qos[slot] === 2) isOpen = true
    })
    return (
      isOpen ||
      this.consumedQueues.some(({ isSyncing }) => isSyncing) ||
      [...this.released.values()].some(({ size }) => size > 0)
    )
  }

  /** A new leader may give positions that were not on disk to other messages. */
  restart(shards: readonly number[], areDeliveriesKept: boolean): void {
    if (!areDeliveriesKept) this.waiting.removeFrom(shards)
    for (const consumed of this.consumedQueues) {
      if (!shards.includes(consumed.shard)) continue
      this.sentBefore = Number.POSITIVE_INFINITY
      consumed.arrivedTo = 0
      consumed.syncedTo = 0
    }
  }

  get holdsDeliveries(): boolean {
    return this.waiting.count > 0
  }

  /** The connection ends. `isSessionOver` says that the session ends with it. */
  close(isSessionOver: boolean): void {
    this.waiting.clear()
    if (!isSessionOver) return
    this.inflight.forEach((_, slot) => {
      this.endShared(slot)
    })
  }

  // HOT: once per delivery
  /**
   * Sends a message, or settles it if the client does not want it. False means that it has to wait.
   */
  private deliver(
    consumed: ConsumedQueue,
    link: GatewayLink,
    words: Int32Array,
    at: number,
    deliveryId: number,
    flags: number,
  ): boolean {
    if (this.pauses > 0) return false
    const { client, view } = this
    view.look(words, at)
    let wish = view.hasTopic && !view.expired ? this.wishFor(consumed) : undefined
    if (wish?.noLocal === true && view.isFrom(client.publisherHash)) wish = wish.local
    if (wish === undefined) {
      this.complete(consumed, link, deliveryId)
      return true
    }
    form.version = client.version
    form.qos = Math.min(view.qos, wish.qos)
    form.dup = false
    form.retain = wish.retainAsPublished && view.retain
    form.packetId = 0
    form.ids = wish.ids
    let position = 0
    if (form.qos === 2 && consumed.shared !== undefined && client.durable) {
      this.sharedQos2?.take(link.shard, deliveryId)
      return true
    }
    if (form.qos > 0) {
      position = consumed.shared === undefined ? positionIn(words, at) : 0
      const taken = this.takePacketId(consumed, position, deliveryId, link)
      if (taken !== undefined) return taken
      if (form.qos === 2 && position >= consumed.syncedTo && position > 0 && client.durable) {
        // A change of the leader may have reset `arrivedTo` while this message waited.
        consumed.arrivedTo = Math.max(consumed.arrivedTo, position + 1)
        this.syncArrived(consumed)
        return false
      }
      // A message that another member of a shared subscription has had is new to this client, so it
      // is no duplicate.
      const again = position > 0 && (consumed.givenShard >= 0 || position < this.sentBefore)
      form.dup = again && (flags & EntryFlag.redelivered) !== 0
    }
    if (client.isV5) view.findProperties()
    client.chooseAlias(view, form)
    if (packetSize(view, form) > client.packetSizeMax) {
      // A packet that is too large counts as delivered [MQTT-3.1.2-25].
      client.dropAlias(form)
      client.dropped++
      client.counters.dropped++
      this.complete(consumed, link, deliveryId)
      return true
    }
    if (form.qos === 0) this.complete(consumed, link, deliveryId)
    else {
      const id = form.packetId
      const state = InflightState.published
      this.inflight.add(id, form.qos, consumed.index, deliveryId, position, state)
      if (position >= this.sentTo && consumed.givenShard < 0) this.sentTo = position + 1
    }
    client.counters.sent++
    if (view.retain) client.onRetainedOvertaken?.(view.topic())
    writePublish(client.bus.port, client.out, link, view, form)
    return true
  }

  // HOT: once per delivery of QoS 1 or 2
  /**
   * Chooses the packet id of `form`. If the result is not undefined, `deliver` has nothing more to
   * do and returns it.
   */
  private takePacketId(
    consumed: ConsumedQueue,
    position: number,
    deliveryId: number,
    link: GatewayLink,
  ): boolean | undefined {
    const { inflight } = this
    if (consumed.released.size > 0 && position > 0) {
      const packetId = consumed.released.get(position)
      if (packetId !== undefined) {
        consumed.released.delete(position)
        this.onKnownMessage(packetId, consumed, deliveryId, link)
        return true
      }
    }
    // A client has to remember each open message of QoS 2, however fast it is.
    const window = form.qos === 1 ? this.window.size(this.client.host.now()) : this.window.least
    if (inflight.count >= window) return false
    if (position === 0) {
      form.packetId = inflight.unused()
      return form.packetId === 0 ? false : undefined
    }
    form.packetId = idOfPosition(position, consumed.givenShard, this.client.bus.port.shardCount)
    if (inflight.find(form.packetId) < 0) return undefined
    return false
  }

  /**
   * The delivery of a message has come that the client received on an earlier connection. It is
   * settled when the client completes the message.
   */
  private onKnownMessage(
    packetId: number,
    consumed: ConsumedQueue,
    deliveryId: number,
    link: GatewayLink,
  ): void {
    if (packetId < 0) {
      this.complete(consumed, link, deliveryId)
      this.settled.push({ shard: link.shard, packetId: -packetId })
      this.sync()
      return
    }
    const slot = this.inflight.find(packetId)
    this.inflight.deliveryIds[slot] = deliveryId
    this.inflight.queueIndexes[slot] = consumed.index
  }

  private wishFor(consumed: ConsumedQueue): Wish | undefined {
    if (consumed.shared !== undefined) return wishOf([consumed.shared])
    if (consumed.givenShard >= 0) return this.client.subscriptions.sharedWish(this.view.topic())
    const topic = this.view.topic()
    if (this.lastTopic === topic && this.lastWish !== undefined) return this.lastWish
    const wish = this.client.subscriptions.wish(topic)
    this.lastTopic = topic
    this.lastWish = wish
    return wish
  }

  /** The client has acknowledged something, so deliveries that wait can be sent. */
  private goOn(): void {
    const { waiting } = this
    while (waiting.count > 0) {
      const { words } = waiting
      const at = waiting.first()
      const consumed = this.consumedQueues[words[at + 1] as number] as ConsumedQueue
      const link = this.client.bus.port.link(words[at + 2] as number)
      const deliveryId = words[at + 3] as number
      const flags = words[at + 4] as number
      this.client.out.touch()
      if (!this.deliver(consumed, link, words, at + waitingHead, deliveryId, flags)) return
      waiting.shift()
    }
    for (const consumed of this.consumedQueues) this.forgetCompleted(consumed)
    this.onAcknowledged()
  }

  /** Removes the notes of completed messages that will not come again, since the queue is past them or empty. */
  private forgetCompleted(consumed: ConsumedQueue): void {
    const { released, queue, shard } = consumed
    if (released.size === 0 || consumed.isAsked || ![...released.values()].some((id) => id < 0))
      return
    const { bus } = this.client
    consumed.isAsked = true
    bus.requestMeanwhile(shard, { op: 'describeQueue', connection: bus.slot, queue }, (reply) => {
      consumed.isAsked = false
      // A connection that has ended ignores deliveries, so the queue only seems to be past them.
      if (reply.error !== undefined || this.waiting.count > 0 || !this.client.live) return
      for (const [position, packetId] of released) {
        if (packetId > 0 || (reply.messages > 0 && position >= consumed.arrivedTo)) continue
        released.delete(position)
        this.settled.push({ shard, packetId: -packetId })
      }
      this.sync()
    })
  }

  /**
   * A QoS 2 message that was sent to one member of a shared subscription must not go to another
   * [MQTT-4.8.2-5].
   */
  private endShared(slot: number): void {
    const { inflight } = this
    const consumed = this.consumedQueues[inflight.queueIndexes[slot] as number]
    if (consumed?.shared === undefined || inflight.qos[slot] !== 2) return
    const deliveryId = inflight.deliveryIds[slot] as number
    if (deliveryId !== noDelivery) this.client.settle(consumed.shard, deliveryId, Outcome.complete)
  }

  /** Settles a delivery for which no acknowledgement will come. */
  private complete(consumed: ConsumedQueue, link: GatewayLink, deliveryId: number): void {
    this.client.settle(link.shard, deliveryId, Outcome.complete)
    if (consumed.givenShard >= 0) this.sharedQos2?.onCompleted()
  }

  private settleAndForget(slot: number, outcome: number): void {
    const deliveryId = this.inflight.deliveryIds[slot] as number
    if (deliveryId !== noDelivery) this.client.settle(this.shardOf(slot), deliveryId, outcome)
    const consumed = this.consumedQueues[this.inflight.queueIndexes[slot] as number]
    if (this.isRetained(slot)) this.store.removeSent(this.inflight.idAt(slot))
    this.inflight.remove(slot)
    if (consumed !== undefined && consumed.givenShard >= 0) this.sharedQos2?.onCompleted()
  }

  /**
   * Whether this is a retained message of a session that outlives the connection, so that it has a
   * note on disk.
   */
  private isRetained(slot: number): boolean {
    const { queueIndexes, positions } = this.inflight
    return this.client.durable && queueIndexes[slot] === noQueue && positions[slot] === 0
  }

  private shardOf(slot: number): number {
    const index = this.inflight.queueIndexes[slot] as number
    return index === noQueue ? 0 : (this.consumedQueues[index]?.shard ?? 0)
  }

  /** Removes the notes of completed messages, once the queues have the settlements on disk. */
  private sync(): void {
    if (this.syncing) return
    const { client } = this
    const batch = this.settled
    const shards = new Set(batch.map(({ shard }) => shard))
    if (shards.size === 0) return
    this.settled = []
    this.syncing = true
    let left = shards.size
    const onSynced = (): void => {
      left--
      if (left > 0) return
      this.syncing = false
      // A new leader ends the connection and then answers, although it may lack the settlements.
      if (!client.live) return
      for (const { packetId } of batch) this.store.removeReleased(packetId)
      this.sync()
    }
    client.bus.whenSent(() => {
      for (const shard of shards) client.sync(shard, onSynced)
    })
  }

  /**
   * Waits until all messages that have come from a queue of the session are on disk, then goes on.
   */
  private syncArrived(consumed: ConsumedQueue): void {
    if (consumed.isSyncing) return
    const { client } = this
    const { arrivedTo } = consumed
    consumed.isSyncing = true
    client.sync(consumed.shard, () => {
      consumed.isSyncing = false
      consumed.syncedTo = arrivedTo
      if (client.live) this.goOn()
    })
  }

  private releasedIn(givenShard: number): Map<number, number> {
    let released = this.released.get(givenShard)
    if (released === undefined) {
      released = new Map()
      this.released.set(givenShard, released)
    }
    return released
  }

  private drop(consumed: ConsumedQueue): void {
    if (consumed.slot !== 0) this.client.busChannel().removeConsumer(consumed.slot)
    consumed.slot = 0
  }
}

/** More than the client takes at once, so that the next messages are here when it acknowledges some. */
function prefetchFor(window: number): number {
  return Math.min(65535, 2 * window + aheadMin)
}

/**
 * The position of a delivered message in its queue. It stands behind the description of the
 * message.
 */
function positionIn(words: Int32Array, at: number): number {
  return numberAt(words, at + entryWords + (words[at + 6] as number) * extentWords) + 1
}

/** How many messages are fetched in addition to twice the number that the client takes. */
const aheadMin = 32
const noQueue = 65535
const form: PublishForm = newPublishForm()
