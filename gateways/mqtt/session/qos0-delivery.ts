// Messages of QoS 0. A gateway thread subscribes once for all its clients in a vhost, so a message
// crosses the bus once, even if 10,000 clients want it. This file hands it to each of them.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { DeliveryEvents, GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { copyBytes } from '../../../shared/bytes/copy.ts'
import { routingSize } from '../../../shared/message/native-part.ts'
import { hashBytes } from '../../../shared/placement.ts'
import { TextMap } from '../../../shared/text-map.ts'
import { Version } from '../codec/constants.ts'
import { isOwnTopic } from '../mapping/topic.ts'
import type { Client } from './client.ts'
import { FilterTrie } from './filter-trie.ts'
import type { MessageView } from './message-view.ts'
import type { PublishForm } from './publish-writer.ts'
import { newPublishForm, packetSize, writePublish } from './publish-writer.ts'
import { inBatches } from './sequence.ts'
import type { Subscription, Wish } from './subscription.ts'
import { wishOf } from './subscription.ts'

/** The deliveries of a gateway thread, one for each vhost. */
export class Qos0Deliveries {
  private readonly port: GatewayPort
  private readonly view: MessageView
  private readonly exchange: string
  private readonly byVhost: Map<string, Qos0Delivery>

  /** `view` reads the messages. `exchange` is the one that MQTT clients publish to. */
  constructor(port: GatewayPort, view: MessageView, exchange: string) {
    this.port = port
    this.view = view
    this.exchange = exchange
    this.byVhost = new Map()
  }

  in(vhost: string): Qos0Delivery {
    let delivery = this.byVhost.get(vhost)
    if (delivery === undefined) {
      delivery = new Qos0Delivery(this.port, this.view, this.exchange, vhost)
      this.byVhost.set(vhost, delivery)
    }
    return delivery
  }

  all(): Iterable<Qos0Delivery> {
    return this.byVhost.values()
  }
}

interface Subscriber {
  readonly client: Client
  readonly subscription: Subscription
}

/** A client that gets a message, and how. */
interface Receiver {
  readonly client: Client
  readonly wish: Wish
}

/** A topic filter that the gateway thread has subscribed to on the shards. */
interface Binding {
  subscribers: number
  /** How many subscribers the shards were told of; undefined: they are few. */
  told: number | undefined
  /** Every shard knows of it. */
  bound: boolean
  /** Called when every shard knows. */
  readonly waiting: (() => void)[]
}

interface KnownTopic {
  readonly key: Uint8Array
  readonly receivers: readonly Receiver[]
}

/** The receivers of this many topics are remembered. When there are more, all are forgotten. */
const knownTopicsMax = 4096
/** From so many subscribers of a filter on, shards pace its publishers (see core/shard/dispatch/broadcasts.ts). */
const popularMin = 64
/** Packets up to this size are written once and copied to the other clients that want the same. */
const copiedMax = 4096

export class Qos0Delivery implements DeliveryEvents {
  private readonly port: GatewayPort
  private readonly vhost: string
  private readonly exchange: string
  private readonly trie: FilterTrie<Subscriber>
  private readonly subscribers: Map<Client, TextMap<Subscriber>>
  private readonly bindings: TextMap<Binding>
  /** The number of the thread's subscription in this vhost, 0 before it is opened. */
  private subscription: number
  private knownTopics: Map<number, KnownTopic>
  private lastTopic: KnownTopic | undefined
  private readonly view: MessageView
  private readonly form: PublishForm

  constructor(port: GatewayPort, view: MessageView, exchange: string, vhost: string) {
    this.port = port
    this.vhost = vhost
    this.exchange = exchange
    this.trie = new FilterTrie()
    this.subscribers = new Map()
    this.bindings = new TextMap()
    this.subscription = 0
    this.knownTopics = new Map()
    this.lastTopic = undefined
    this.view = view
    this.form = newPublishForm()
  }

  /** Adds a subscription of QoS 0. `done` is called when every shard knows of it. */
  add(client: Client, subscription: Subscription, done: () => void): void {
    const subscriber = { client, subscription }
    let ofClient = this.subscribers.get(client)
    if (ofClient === undefined) {
      ofClient = new TextMap()
      this.subscribers.set(client, ofClient)
    }
    ofClient.set(subscription.name, subscriber)
    this.trie.add(subscription.filter, subscriber)
    this.forget()
    this.bind(subscription.filter, () => client.bus.guard(done))
  }

  /** Removes a subscription, if it is here. */
  remove(client: Client, name: string): void {
    const ofClient = this.subscribers.get(client)
    const subscriber = ofClient?.get(name)
    if (ofClient === undefined || subscriber === undefined) return
    ofClient.delete(name)
    if (ofClient.size === 0) this.subscribers.delete(client)
    this.trie.remove(subscriber.subscription.filter, subscriber)
    this.forget()
    this.unbind(subscriber.subscription.filter)
  }

  /** The client has left. It may have thousands of subscriptions, so some may be removed only later. */
  removeAll(client: Client): void {
    inBatches(client, this.subscriptionsOf(client), (batch, next) => {
      for (const { name } of batch) this.remove(client, name)
      next()
    })
  }

  private *subscriptionsOf(client: Client): Generator<Subscription> {
    for (const { subscription } of this.subscribers.get(client)?.values() ?? []) yield subscription
  }

  /**
   * Forgets who receives which topic, since subscriptions have changed. This includes those above
   * QoS 0: a message that a client gets by its queue is not sent to it from here.
   */
  forget(): void {
    if (this.knownTopics.size > 0) this.knownTopics = new Map()
    this.lastTopic = undefined
  }

  // HOT: once per message of QoS 0 (or to subscribers of QoS 0)
  onDeliver(link: GatewayLink, at: number): void {
    const { words } = link
    const bytes = this.port.arena.slab(words[at] as number)
    const entryAt = words[at + 1] as number
    const size = routingSize(bytes, entryAt, words[at + 2] as number, words[at + 3] as number)
    const receivers = this.receiversOf(bytes, entryAt, size, words, at)
    if (receivers.length === 0) return
    const { view } = this
    try {
      view.look(words, at)
      if (view.expired || !view.hasTopic) return
      this.send(link, receivers)
    } catch (error) {
      // Any of them may have got half a packet.
      for (const { client } of receivers) client.bus.onFault(error)
    }
  }

  onCancelled(): void {
    // The vhost is gone, and with it all its clients. Slower shards may still send to the slot, so nobody
    // else ever gets it.
    this.port.consumers.retire(this.subscription)
    this.subscription = 0
    this.bindings.clear()
  }

  /** Calls `give` for each client that wants a message of the gateway itself (`$SYS` topics). */
  eachReceiver(topic: string, give: (client: Client, wish: Wish) => void): void {
    for (const { client, wish } of this.match(topic)) give(client, wish)
  }

  // HOT: once per message and client
  private send(link: GatewayLink, receivers: readonly Receiver[]): void {
    const { form, view } = this
    let written: Buffer | undefined
    let writtenAt = 0
    let writtenSize = 0
    let writtenVersion = 0
    for (let i = 0; i < receivers.length; i++) {
      const { client, wish: usual } = receivers[i] as Receiver
      const wish = usual.noLocal && view.isFrom(client.publisherHash) ? usual.local : usual
      if (wish === undefined) continue
      if (view.retain) client.onRetainedOvertaken?.(view.topic())
      const { out } = client
      const retain = wish.retainAsPublished && view.retain
      // A packet is the same for all clients, unless it has a topic alias, subscription identifiers
      // or the retain flag.
      const plain = wish.ids.length === 0 && client.aliasMax === 0 && !retain
      if (plain && written !== undefined && writtenVersion === client.version) {
        if (!client.takesDirect(writtenSize)) continue
        out.reserve(writtenSize)
        copyBytes(written, writtenAt, out.bytes, out.at, writtenSize)
        out.at += writtenSize
        out.touch()
        continue
      }
      form.version = client.version
      form.retain = retain
      form.ids = wish.ids
      if (client.version === Version.mqtt5) view.findProperties()
      client.chooseAlias(view, form)
      const size = packetSize(view, form)
      if (!client.takesDirect(size)) {
        client.dropAlias(form)
        continue
      }
      writePublish(this.port, out, link, view, form)
      out.touch()
      if (!plain || size > copiedMax) continue
      written = out.bytes
      writtenAt = out.at - size
      writtenSize = size
      writtenVersion = client.version
    }
  }

  // HOT: once per message
  private receiversOf(
    bytes: Buffer,
    at: number,
    size: number,
    words: Int32Array,
    record: number,
  ): readonly Receiver[] {
    const { lastTopic } = this
    if (lastTopic !== undefined && isSame(lastTopic.key, bytes, at, size))
      return lastTopic.receivers
    const hash = hashBytes(bytes, at, at + size)
    const known = this.knownTopics.get(hash)
    if (known !== undefined && isSame(known.key, bytes, at, size)) {
      this.lastTopic = known
      return known.receivers
    }
    this.view.look(words, record)
    const receivers = this.view.hasTopic ? this.match(this.view.topic()) : []
    if (this.knownTopics.size >= knownTopicsMax) this.knownTopics = new Map()
    const key = new Uint8Array(bytes.subarray(at, at + size))
    this.lastTopic = { key, receivers }
    this.knownTopics.set(hash, this.lastTopic)
    return receivers
  }

  private match(topic: string): readonly Receiver[] {
    const found: Subscriber[] = []
    this.trie.match(topic, found)
    if (found.length === 0) return []
    const byClient = new Map<Client, Subscription[]>()
    for (const { client, subscription } of found) {
      const known = byClient.get(client)
      if (known === undefined) byClient.set(client, [subscription])
      else known.push(subscription)
    }
    const receivers: Receiver[] = []
    for (const [client, subscriptions] of byClient) {
      // The client gets the message once, at the higher QoS, from its queue.
      if (client.subscriptions.isQueued(topic)) continue
      receivers.push({ client, wish: wishOf(subscriptions) })
    }
    return receivers
  }

  /** Subscribes to a filter for which there is no client yet, until `unbindAhead`. */
  bindAhead(filter: string): void {
    this.bind(filter, () => undefined)
  }

  unbindAhead(filter: string): void {
    this.unbind(filter)
  }

  private bind(filter: string, done: () => void): void {
    // Messages of the gateway itself do not come over the bus.
    if (isOwnTopic(filter)) {
      done()
      return
    }
    const known = this.bindings.get(filter)
    if (known !== undefined) {
      known.subscribers++
      this.tellSubscribers(filter, known)
      if (known.bound) done()
      else known.waiting.push(done)
      return
    }
    const binding: Binding = { subscribers: 1, told: undefined, bound: false, waiting: [done] }
    this.bindings.set(filter, binding)
    this.openSubscription()
    this.requestAll('bindSubscription', filter, () => {
      binding.bound = true
      for (const each of binding.waiting.splice(0)) each()
    })
  }

  private unbind(filter: string): void {
    const binding = this.bindings.get(filter)
    if (binding === undefined) return
    binding.subscribers--
    if (binding.subscribers > 0) return this.tellSubscribers(filter, binding)
    this.bindings.delete(filter)
    this.requestAll('unbindSubscription', filter, () => undefined)
  }

  /** Each change empties the shards' caches of routes, so they hear only of large ones. */
  private tellSubscribers(filter: string, binding: Binding): void {
    const { subscribers, told } = binding
    const isNews =
      told === undefined ? subscribers >= popularMin : Math.abs(subscribers - told) > told / 4
    if (!isNews) return
    binding.told = subscribers >= popularMin ? subscribers : undefined
    this.requestAll('bindSubscription', filter, () => undefined)
  }

  private openSubscription(): void {
    if (this.subscription !== 0) return
    const { port, vhost } = this
    this.subscription = port.consumers.add(this)
    for (let shard = 0; shard < port.shardCount; shard++) {
      port.notify(shard, { op: 'openSubscription', subscription: this.subscription, vhost })
    }
  }

  private requestAll(
    op: 'bindSubscription' | 'unbindSubscription',
    filter: string,
    done: () => void,
  ): void {
    const { exchange, port, subscription } = this
    const subscribers = this.bindings.get(filter)?.told
    let left = port.shardCount
    const onReply = (): void => {
      left--
      if (left === 0) done()
    }
    for (let shard = 0; shard < port.shardCount; shard++) {
      port.request(shard, { op, subscription, exchange, filter, subscribers }, { onReply })
    }
  }
}

function isSame(key: Uint8Array, bytes: Uint8Array, at: number, size: number): boolean {
  if (key.length !== size) return false
  for (let i = 0; i < size; i++) if (key[i] !== bytes[at + i]) return false
  return true
}
