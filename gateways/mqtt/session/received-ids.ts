// Remembers the packet ids of QoS 2 messages that a client has published and not released, since a
// second PUBLISH with the same id is the same message. For a session that outlives its connection,
// each id is itself a message, in queues of the session: one on every shard. The publish puts the
// id there and the message where it is routed, atomically in each shard's log, so that a crash
// leaves both on a shard or neither. When the client comes back, the shards that lack a message are
// sent it again (see inbound.ts).

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { DeliveryEvents } from '../../../shared/bus/gateway-port.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import { shortstrBytes } from '../../../shared/bytes/utf8.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { receivedQueues } from '../../../shared/message/mqtt-qos2-queues.ts'
import { EMPTY_TABLE } from '../../../shared/message/value.ts'
import { registryShard } from '../../../shared/placement.ts'
import { PacketType } from '../codec/constants.ts'
import { codeOf } from '../mapping/refusal-code.ts'
import type { Client } from './client.ts'
import { noDelivery } from './inflight.ts'
import type { MessageView } from './message-view.ts'
import { declareQueue } from './queue-requests.ts'

interface ReceivedId {
  /** The message is safe, so PUBREC was sent or can be. */
  confirmed: boolean
  /** The client has sent PUBREL. */
  released: boolean
  /** Deliveries of the id from the queues, by shard. `noDelivery` where none has come yet. */
  readonly deliveryIds: number[]
  /** How many queues have the id, and how many have deleted it, on disk. */
  expected: number
  deleted: number
  /** It is from an earlier connection, and its PUBLISH was not repeated yet. */
  isInherited: boolean
  /** For an id of an earlier connection: the shards that lacked the message and were sent it again. */
  resentTo: Set<number> | undefined
  /**
   * How many steps of this repair are still to be done before PUBREC. One of them is the repair as
   * a whole.
   */
  stepsLeft: number
}

/** The queue for ids on one shard. */
class IdQueue implements DeliveryEvents {
  readonly shard: number
  readonly name: string
  /** When a session is resumed: how many of its old ids are still to come. */
  missing: number
  /** Released ids that were settled in the queue. PUBCOMP is sent once that is on disk. */
  settled: number[]
  syncing: boolean
  isDeclared = false
  private readonly received: ReceivedIds

  constructor(received: ReceivedIds, shard: number, name: string) {
    this.received = received
    this.shard = shard
    this.name = name
    this.missing = 0
    this.settled = []
    this.syncing = false
  }

  onDeliver(link: GatewayLink, at: number, deliveryId: number): void {
    this.received.onDeliver(this, link, at, deliveryId)
  }

  onCancelled(): void {
    this.received.onCancelled()
  }
}

export class ReceivedIds {
  /** Whether ids are kept in the queues. */
  queued: boolean
  /** The key that leads to all these queues and to no others, as a shortstr. */
  key: Uint8Array
  count: number
  afterDelivery: (() => void) | undefined
  /** How many ids of rejected publishes are still to come from the queues. */
  private lateIds = 0
  private readonly client: Client
  private readonly view: MessageView
  private readonly onQueue: (done: () => void) => void
  private readonly entries: Map<number, ReceivedId>
  private queues: readonly IdQueue[]
  private opening: boolean
  /** The queues cannot be used, so ids are kept in memory only. */
  private failed: boolean
  /** There was no room for the queues. A later connection may find some, so no message is taken without them. */
  private shortage: Refusal | undefined
  /** An id was removed from the queues without waiting for the disk. */
  private hasForgotten = false
  /** When a session is resumed: called once all its old ids are known. */
  private whenComplete: (() => void) | undefined

  /**
   * `view` reads the messages. `onQueue` notes in the session that it has such queues, and calls
   * back when that is on disk.
   */
  constructor(client: Client, view: MessageView, onQueue: (done: () => void) => void) {
    this.client = client
    this.view = view
    this.onQueue = onQueue
    this.queued = false
    this.key = noKey
    this.count = 0
    this.entries = new Map()
    this.queues = []
    this.opening = false
    this.failed = false
    this.whenComplete = undefined
  }

  /**
   * `partial` says that a crash may have left only a part of the message: some shards lack it, or it is to be
   * retained, which is a write of its own.
   */
  stateOf(packetId: number, retain: boolean): 'unknown' | 'known' | 'publishing' | 'partial' {
    const entry = this.entries.get(packetId)
    if (entry === undefined) return 'unknown'
    if (entry.isInherited && (retain || !entry.confirmed)) return 'partial'
    return entry.confirmed ? 'known' : 'publishing'
  }

  /**
   * For a session that outlives its connection: whether the queues are ready. If not, the client is
   * not read until they are, or is disconnected if there is no room for them.
   */
  ready(): boolean {
    if (this.shortage !== undefined) {
      this.disconnect(this.shortage)
      return false
    }
    if (this.queued || this.failed) return true
    if (!this.opening) {
      this.open(this.client.bus.awaiting(() => undefined))
    }
    return false
  }

  private disconnect(shortage: Refusal): void {
    const text = `the ids of its QoS 2 messages cannot be stored: ${shortage.text}`
    this.client.owner.disconnect(codeOf(shortage), text)
  }

  /** Whether the queues may have ids, which a new leader of a cluster would deliver again. */
  hasOpenIds(): boolean {
    if (this.opening || this.whenComplete !== undefined) return true
    return this.queued && (this.entries.size > 0 || this.hasForgotten)
  }

  /** Whether the queues may have the id of a publish that was rejected, or that may still be. */
  hasDoubtfulIds(): boolean {
    if (!this.queued) return false
    for (const { confirmed, resentTo } of this.entries.values()) {
      if (!confirmed && resentTo === undefined) return true
    }
    return this.lateIds > 0
  }

  /**
   * Reads the ids of an earlier connection. `done` is called when all are known. `onMissing` is called if the queues
   * have not delivered all at once. They never will if somebody has removed ids since they were counted.
   */
  resume(done: () => void, onMissing: () => void): void {
    const { client } = this
    this.whenComplete = done
    // Messages that the last connection has published may still be on their way between shards.
    const op = { op: 'fence', channel: client.busChannel().slot } as const
    client.bus.requestMeanwhile(client.ingress().shard, op, () => {
      this.open(() => {
        this.completeIfAll()
        if (this.whenComplete !== undefined) onMissing()
      })
    })
  }

  add(packetId: number): void {
    this.count++
    // The id may have come back from a queue before the publish is noted here.
    if (!this.entries.has(packetId)) this.entries.set(packetId, this.newEntry(this.queues.length))
  }

  confirm(packetId: number): void {
    const entry = this.entries.get(packetId)
    if (entry !== undefined) entry.confirmed = true
  }

  /** The publish was refused, so its id can be used again. If it `wasRouted`, the queues have the id. */
  forget(packetId: number, wasRouted: boolean): void {
    const entry = this.entries.get(packetId)
    if (entry === undefined) return
    this.hasForgotten = true
    for (const { shard } of this.queues) {
      const deliveryId = entry.deliveryIds[shard] as number
      if (deliveryId !== noDelivery) this.client.settle(shard, deliveryId, Outcome.complete)
      else if (wasRouted) this.lateIds++
      // A publish that was not routed has no delivery, so this is the late one of an earlier publish.
      if (deliveryId !== noDelivery && !wasRouted && this.lateIds > 0) this.lateIds--
    }
    this.remove(packetId)
  }

  /** The client has sent PUBREL. False if the id is not known. */
  release(packetId: number): boolean {
    // The id would stay in the queue that is down, and later be taken for that of a new message.
    if (this.shortage?.reason === 'down') {
      this.disconnect(this.shortage)
      return true
    }
    const entry = this.entries.get(packetId)
    if (entry === undefined) return false
    if (!this.queued) {
      this.remove(packetId)
      this.client.ack(PacketType.pubcomp, packetId, 0)
    } else if (!entry.released) {
      entry.released = true
      for (const queue of this.queues) this.settle(queue, packetId, entry)
    }
    return true
  }

  /** The shards that lack a `partial` message and were not sent it again yet. */
  lacking(packetId: number): readonly number[] {
    const entry = this.entries.get(packetId)
    const resentTo = entry?.resentTo
    if (entry === undefined || resentTo === undefined) return []
    return this.queues
      .map(({ shard }) => shard)
      .filter((shard) => entry.deliveryIds[shard] === noDelivery && !resentTo.has(shard))
  }

  /** A `partial` message was sent again to a shard. */
  onResent(packetId: number, shard: number): void {
    const entry = this.entries.get(packetId)
    if (entry === undefined) return
    entry.resentTo?.add(shard)
    entry.expected++
    entry.stepsLeft++
  }

  /** All parts of a `partial` message were sent again. */
  onRepairSent(packetId: number): void {
    const entry = this.entries.get(packetId)
    if (entry === undefined) return
    entry.isInherited = false
    entry.confirmed = false
  }

  /** One step of a repair is done. After the last one the client gets its PUBREC. */
  onRepairStep(packetId: number): void {
    const entry = this.entries.get(packetId)
    if (entry === undefined || entry.stepsLeft === 0) return
    entry.stepsLeft--
    if (entry.stepsLeft > 0) return
    entry.confirmed = true
    this.client.ack(PacketType.pubrec, packetId, 0)
  }

  onDeliver(queue: IdQueue, link: GatewayLink, at: number, deliveryId: number): void {
    const { client } = this
    const { words } = link
    client.bus.countDelivery(link.shard, words, at)
    client.out.touch()
    // The messages that are left in the queues go back to them when the channel is closed.
    if (this.failed) return
    const { view } = this
    view.look(words, at)
    const isOld = queue.missing > 0
    // Others can put messages into the queue too, for example through the default exchange.
    if (view.hasPacketIdOf(client.publisherHash)) this.onId(queue, view.packetId, deliveryId, isOld)
    else client.settle(queue.shard, deliveryId, Outcome.complete)
    if (isOld) {
      queue.missing--
      this.completeIfAll()
    }
    this.afterDelivery?.()
  }

  onCancelled(): void {
    this.fallBack('one of its queues was deleted')
    for (const [packetId, { released }] of this.entries) if (released) this.finish(packetId)
    this.complete()
  }

  /** From now on, ids are kept in memory only. */
  private fallBack(reason: string): void {
    const { bus, durable, host, session } = this.client
    // A session that ends with its connection deletes the queues itself.
    if (durable && !this.failed) {
      const text =
        'MQTT: messages of QoS 2 from this client can arrive twice if its connection breaks'
      host.log.warn(text, { client_id: session, user: bus.user, vhost: bus.vhost, reason })
    }
    this.queued = false
    this.failed = true
  }

  private onId(queue: IdQueue, packetId: number, deliveryId: number, isOld: boolean): void {
    const { shard } = queue
    let entry = this.entries.get(packetId)
    if (this.lateIds > 0 && entry?.deliveryIds[shard] !== noDelivery) {
      // If the client has used the id again, the earlier delivery was that of the rejected publish.
      const late = entry?.deliveryIds[shard] ?? deliveryId
      if (entry?.released !== true) this.client.settle(shard, late, Outcome.complete)
      this.lateIds--
      if (entry === undefined) return
    }
    if (entry === undefined) {
      // The id is from an earlier connection, or its publish is just about to be noted.
      entry = this.newEntry(isOld ? 0 : this.queues.length)
      this.entries.set(packetId, entry)
      if (isOld) this.count++
    }
    entry.deliveryIds[shard] = deliveryId
    if (isOld) entry.expected++
    else if (entry.resentTo?.has(shard) === true) this.awaitRepair(shard, packetId)
    if (entry.released) this.settle(queue, packetId, entry)
  }

  private newEntry(expected: number): ReceivedId {
    const deliveryIds: number[] = []
    for (let shard = 0; shard < this.client.bus.port.shardCount; shard++)
      deliveryIds.push(noDelivery)
    return {
      confirmed: false,
      released: false,
      isInherited: false,
      deliveryIds,
      expected,
      deleted: 0,
      resentTo: undefined,
      stepsLeft: 0,
    }
  }

  private completeIfAll(): void {
    if (this.opening || (!this.failed && this.queues.some(({ missing }) => missing > 0))) return
    this.complete()
  }

  private complete(): void {
    const done = this.whenComplete
    this.whenComplete = undefined
    if (done === undefined) return
    for (const entry of this.entries.values()) {
      entry.confirmed = entry.expected === this.queues.length
      entry.isInherited = true
      entry.resentTo = new Set()
      entry.stepsLeft = 1
    }
    done()
  }

  private awaitRepair(shard: number, packetId: number): void {
    const { client } = this
    client.sync(shard, () => this.onRepairStep(packetId))
  }

  private settle(queue: IdQueue, packetId: number, entry: ReceivedId): void {
    const deliveryId = entry.deliveryIds[queue.shard] as number
    if (deliveryId === noDelivery) return
    this.client.settle(queue.shard, deliveryId, Outcome.complete)
    queue.settled.push(packetId)
    this.sync(queue)
  }

  private sync(queue: IdQueue): void {
    if (queue.syncing || queue.settled.length === 0) return
    const batch = queue.settled
    const { client } = this
    queue.settled = []
    queue.syncing = true
    client.bus.whenSent(() => {
      client.sync(queue.shard, () => {
        queue.syncing = false
        for (const packetId of batch) this.onDeleted(packetId)
        this.sync(queue)
      })
    })
  }

  /** A released id was deleted on one shard, and that is on disk. */
  private onDeleted(packetId: number): void {
    const entry = this.entries.get(packetId)
    if (entry === undefined) return
    entry.deleted++
    if (entry.deleted === entry.expected) this.finish(packetId)
  }

  private finish(packetId: number): void {
    this.remove(packetId)
    this.client.ack(PacketType.pubcomp, packetId, 0)
  }

  private remove(packetId: number): void {
    if (this.entries.delete(packetId)) this.count--
  }

  private open(done: () => void): void {
    const { client } = this
    const names = receivedQueues(client.bus.vhost, client.session, client.bus.port.shardCount)
    this.opening = true
    this.queues = names.map((queue, shard) => new IdQueue(this, shard, queue))
    const key = names[client.ingress().shard] as string
    let left = this.queues.length
    const onOpened = (error?: Refusal): void => {
      if (error?.reason === 'limit' || error?.reason === 'diskFull' || error?.reason === 'down') {
        this.shortage = error
        this.failed = true
      } else if (error !== undefined) this.fallBack(error.text)
      left--
      if (left > 0) return
      this.opening = false
      this.key = shortstrBytes(key)
      this.queued = !this.failed
      // Queues that cannot be used are noted too, so that they are deleted with the session.
      if (this.queues.some(({ isDeclared }) => isDeclared)) this.onQueue(done)
      else done()
    }
    // All queues are bound with the name of the one on the publisher's shard.
    for (const queue of this.queues) this.openQueue(queue, key, onOpened)
  }

  private openQueue(queue: IdQueue, key: string, done: (error?: Refusal) => void): void {
    const { client } = this
    const { name } = queue
    declareQueue(client, name, true, 'classic', (declared) => {
      if (declared.error !== undefined) return done(declared.error)
      queue.isDeclared = true
      queue.missing = declared.messages
      const op = {
        op: 'queueBind',
        connection: client.bus.slot,
        queue: name,
        exchange: client.settings.exchange,
        routingKey: key,
        arguments: EMPTY_TABLE,
      } as const
      client.bus.requestMeanwhile(registryShard, op, (bound) => {
        if (bound.error === undefined) this.consume(queue, done)
        else done(bound.error)
      })
    })
  }

  private consume(queue: IdQueue, done: (error?: Refusal) => void): void {
    const { client } = this
    const channel = client.busChannel()
    const op = {
      op: 'consume',
      channel: channel.slot,
      consumer: channel.addConsumer(queue),
      queue: queue.name,
      tag: 'received',
      noAck: false,
      exclusive: false,
      prefetch: 0,
      arguments: EMPTY_TABLE,
    } as const
    client.bus.requestMeanwhile(queue.shard, op, ({ error }) => {
      // The client is answered by the ids that are here, so a crash must neither remove one nor bring one back.
      if (error === undefined && this.whenComplete !== undefined)
        client.sync(queue.shard, () => done())
      else done(error)
    })
  }
}

const noKey = new Uint8Array(0)
