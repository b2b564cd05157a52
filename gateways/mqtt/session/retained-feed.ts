// Sends retained messages to a client that has subscribed: page by page, as fast as it takes them.

import { mapKey } from '../../../shared/text-map.ts'
import { isOwnTopic } from '../mapping/topic.ts'
import type { Client } from './client.ts'
import type { KeyValueClient } from './key-value-client.ts'
import type { Outbound } from './outbound.ts'
import type { RetainedPacket } from './retained-packet.ts'
import { retainedPacket, writeAll } from './retained-packet.ts'
import type { RetainedMessage, RetainedStore } from './retained-store.ts'
import { readRetained } from './retained-store.ts'
import type { Retries } from './retries.ts'
import type { SentRetained } from './session-record.ts'
import type { SessionRows } from './session-rows.ts'
import type { Subscription } from './subscription.ts'
import type { SysTopics } from './sys-topics.ts'

/** What a gateway thread has for all its clients. */
interface FeedContext {
  readonly retained: RetainedStore
  readonly retries: Retries
  readonly store: KeyValueClient
  readonly sys: SysTopics
}

interface Transfer {
  readonly subscription: Subscription
  messages: RetainedMessage[]
  after: Uint8Array | null
  /** Whether the store has more of them. */
  more: boolean
}

/** The size of a page. The next one is read only when fewer bytes than this wait in the outbox. */
const pageBytes = 64 * 1024
/** Pages are smaller while another client waits for each of its answers. */
const shortPageBytes = 4 * 1024
/** Thousands of clients may subscribe at one moment, and each gets its first page at once. */
const firstPageBytes = 1024
/** So many transfers may wait, besides two for each subscription, before outdated ones are dropped. */
const spareTransfers = 1000

export class RetainedFeed {
  private readonly client: Client
  private readonly outbound: Outbound
  private readonly rows: SessionRows
  private readonly thread: FeedContext
  private transfers: Transfer[]
  private asking: boolean
  /** Topics of the current page whose message may be older than one that the client was sent. */
  private overtaken: Set<string> | undefined = undefined
  /** Bytes written since the outbox was last given to the socket. */
  private unsentBytes: number
  private nextPageBytes: number = shortPageBytes

  constructor(client: Client, outbound: Outbound, rows: SessionRows, thread: FeedContext) {
    this.client = client
    this.thread = thread
    this.rows = rows
    this.outbound = outbound
    this.transfers = []
    this.asking = false
    this.unsentBytes = 0
  }

  /** The client has subscribed, for the first time or again, and wants the retained messages. */
  add(subscription: Subscription): void {
    const { client } = this
    if (isOwnTopic(subscription.filter)) {
      this.thread.sys.sendCurrent(client, subscription)
      return
    }
    if (!client.settings.retained) return
    this.transfers.push({ subscription, messages: [], after: null, more: true })
    if (this.transfers.length > 2 * client.subscriptions.byName.size + spareTransfers)
      this.dropOutdated()
    this.goOn()
  }

  /** The socket has taken everything written so far. */
  onFlushed(): void {
    this.unsentBytes = 0
    if (this.transfers.length > 0) this.goOn()
  }

  /** Sends as much as the client takes now. */
  goOn(): void {
    while (this.client.live && !this.asking && this.unsentBytes < pageBytes) {
      const transfer = this.transfers[0]
      if (transfer === undefined) {
        this.overtaken = undefined
        this.client.onRetainedOvertaken = undefined
        return
      }
      const message = transfer.messages[0]
      if (message !== undefined) {
        if (this.overtaken?.delete(message.topic)) return this.fetchAgain(transfer, message.topic)
        if (!this.send(transfer.subscription, message)) return
        transfer.messages.shift()
      } else if (transfer.more) this.fetch(transfer)
      else this.transfers.shift()
    }
  }

  /**
   * Messages that an earlier connection was sent and has not acknowledged are sent again
   * [MQTT-4.4.0-1].
   */
  resume(sent: readonly SentRetained[]): void {
    const { client, outbound } = this
    // `takeId` gives the highest free id first, so this is the order in which they were sent.
    for (const each of [...sent].sort((a, b) => b.packetId - a.packetId)) {
      const message = each.message === undefined ? undefined : readRetained(each.message)
      outbound.resumeRetained(each.packetId, each.qos, message === undefined)
      if (message === undefined) continue
      const packet = this.packetOf(message, each.qos, each.packetId, each.id, true)
      this.unsentBytes += packet.length
      writeAll(client.out, packet)
    }
  }

  /** Keeps only the latest transfer of each subscription that the client still has. */
  private dropOutdated(): void {
    const { byName } = this.client.subscriptions
    const latest = new Map(this.transfers.map((each) => [mapKey(each.subscription.name), each]))
    this.transfers = [...latest.values()].filter((each) => byName.has(each.subscription.name))
  }

  private packetOf(
    message: RetainedMessage,
    qos: number,
    packetId: number,
    id: number,
    dup: boolean,
  ): RetainedPacket {
    const { client } = this
    const { topic, payload, properties, expiresAt } = message
    const seconds = Math.ceil((expiresAt - client.host.wall()) / 1000)
    const expirySeconds = expiresAt === 0 ? -1 : Math.max(0, seconds)
    const form = { qos, packetId, properties, expirySeconds, id, dup }
    return retainedPacket(client.isV5, topic, payload, form)
  }

  private endWait(): void {
    this.asking = false
    this.goOn()
  }

  private fetch(transfer: Transfer): void {
    const { client } = this
    this.asking = true
    if (transfer.after === null)
      return this.readPage(transfer, firstPageBytes, () => client.bus.guard(() => this.endWait()))
    this.thread.retained.takeTurn((endTurn) => {
      const step = (isShort: boolean): void => {
        this.nextPageBytes = isShort ? shortPageBytes : pageBytes
        endTurn()
        this.endWait()
      }
      if (client.live)
        this.readPage(transfer, this.nextPageBytes, () => client.host.deferReplay(step))
      else client.host.deferReplay(endTurn)
    })
  }

  private readPage(transfer: Transfer, bytesMax: number, done: () => void): void {
    const { client } = this
    const overtaken = new Set<string>()
    let topics: Set<string> | undefined
    this.overtaken = overtaken
    client.onRetainedOvertaken = (topic) => {
      if (topics === undefined || topics.has(topic)) overtaken.add(topic)
    }
    this.thread.retained.find(
      client.bus.vhostId,
      transfer.subscription.filter,
      transfer.after,
      bytesMax,
      (messages, next) => {
        topics = new Set(messages.map(({ topic }) => topic))
        transfer.messages = [...messages]
        transfer.after = next
        transfer.more = next !== null
        done()
      },
    )
  }

  /** Renews the first message of a transfer. If it is overtaken once more, it is left out. */
  private fetchAgain(transfer: Transfer, topic: string): void {
    const { bus } = this.client
    this.asking = true
    this.thread.retained.find(bus.vhostId, topic, null, pageBytes, ([message]) => {
      this.asking = false
      if (message === undefined || this.overtaken?.has(topic)) transfer.messages.shift()
      else transfer.messages[0] = message
      bus.guard(() => this.goOn())
    })
  }

  /** Begins to wait if the disk cannot take a copy of a message now. */
  private waitsForDisk(): boolean {
    const { client } = this
    const { retries, store } = this.thread
    const goOn = (): void => client.bus.guard(() => this.endWait())
    if (store.isBusy()) store.whenFree(goOn)
    else if (store.lacksSpace()) retries.when(() => !client.live || !store.lacksSpace(), goOn)
    else return false
    this.asking = true
    return true
  }

  /** False means that the client, or the disk, can take no more messages of QoS 1 and 2 now. */
  private send(subscription: Subscription, message: RetainedMessage): boolean {
    const { client } = this
    const qos = Math.min(subscription.qos, message.qos)
    const needsCopyOnDisk = qos > 0 && client.durable
    if (needsCopyOnDisk && this.waitsForDisk()) return false
    let packetId = 0
    if (qos > 0) {
      packetId = this.outbound.takeId(qos)
      if (packetId === 0) return false
    }
    const { id } = subscription
    const packet = this.packetOf(message, qos, packetId, id, false)
    if (packet.length > client.packetSizeMax) {
      if (packetId !== 0) this.outbound.returnId(packetId)
      return true
    }
    this.unsentBytes += packet.length
    const send = (): void => {
      if (!client.live) return
      writeAll(client.out, packet)
      client.counters.sent++
    }
    if (!needsCopyOnDisk) send()
    else {
      // A newer message of the topic must not be sent while this one waits for the disk.
      const resume = this.outbound.pause()
      this.rows.putSent({ packetId, qos, id, message: message.bytes }, () => {
        send()
        resume()
      })
    }
    return true
  }
}
