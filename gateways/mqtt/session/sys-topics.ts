// Publishes figures about the gateway thread below `$SYS/broker/`, for tools that look there. Only
// the clients of this thread get them, and they do not go over the bus. A client is told
// about its own vhost, unless its user may monitor all.

import { Buffer } from 'node:buffer'
import { getHeapStatistics } from 'node:v8'
import type { MqttSettings } from '../mapping/settings.ts'
import { matches } from '../mapping/topic.ts'
import type { Client } from './client.ts'
import type { Counters, ThreadCounters } from './counters.ts'
import type { Qos0Deliveries } from './qos0-delivery.ts'
import { retainedPacket, writeAll } from './retained-packet.ts'
import type { Subscription } from './subscription.ts'

const broker = '$SYS/broker'
const empty = Buffer.alloc(0)

/** The values by their topics. */
type Figures = ReadonlyMap<string, string>

export class SysTopics {
  private readonly counters: ThreadCounters
  private readonly deliveries: Qos0Deliveries
  private readonly settings: MqttSettings
  private readonly startedAt: number
  private now: number
  private next: number

  constructor(
    counters: ThreadCounters,
    deliveries: Qos0Deliveries,
    settings: MqttSettings,
    now: number,
  ) {
    this.counters = counters
    this.deliveries = deliveries
    this.settings = settings
    this.startedAt = now
    this.now = now
    const { sysIntervalMs } = settings
    this.next = sysIntervalMs === 0 ? Number.POSITIVE_INFINITY : now + sysIntervalMs
  }

  deadline(): number {
    return this.next
  }

  onDeadline(now: number): void {
    this.now = now
    this.next = now + this.settings.sysIntervalMs
    const all = this.figuresOfAll()
    const ofVhosts = new Map<Counters, Figures>()
    const figuresFor = ({ counters, isMonitor }: Client): Figures =>
      isMonitor ? all : ofVhosts.getOrInsertComputed(counters, () => this.figuresOf(counters))
    for (const topic of all.keys()) {
      for (const delivery of this.deliveries.all()) {
        delivery.eachReceiver(topic, (client, wish) => {
          const value = figuresFor(client).get(topic)
          if (value !== undefined)
            give(client, topic, value, wish.ids[0] ?? 0, wish.retainAsPublished)
        })
      }
    }
  }

  /** Sends the current figures to a client that has subscribed, as retained messages. */
  sendCurrent(client: Client, { filter, id }: Subscription): void {
    if (this.next === Number.POSITIVE_INFINITY) return
    this.now = Math.max(this.now, client.host.now())
    const figures = client.isMonitor ? this.figuresOfAll() : this.figuresOf(client.counters)
    for (const [topic, value] of figures) {
      if (matches(filter, topic)) give(client, topic, value, id, true)
    }
  }

  private figuresOfAll(): Figures {
    // process.memoryUsage would throw while no file descriptor is left.
    const { external_memory: external, used_heap_size: heapUsed } = getHeapStatistics()
    const figures = this.figuresOf(this.counters.total())
    return figures.set(`${broker}/heap/current`, String(heapUsed + external))
  }

  private figuresOf(counters: Counters): Map<string, string> {
    const { settings } = this
    const uptime = Math.floor((this.now - this.startedAt) / 1000)
    return new Map([
      [`${broker}/version`, `Warren ${settings.version}`],
      [`${broker}/uptime`, `${uptime} seconds`],
      [`${broker}/clients/connected`, String(counters.connected)],
      [`${broker}/clients/maximum`, String(counters.connectedMax)],
      [`${broker}/clients/total`, String(counters.connects)],
      [`${broker}/messages/received`, String(counters.received)],
      [`${broker}/messages/sent`, String(counters.sent)],
      [`${broker}/publish/messages/received`, String(counters.received)],
      [`${broker}/publish/messages/sent`, String(counters.sent)],
      [`${broker}/publish/messages/dropped`, String(counters.dropped)],
      [`${broker}/bytes/received`, String(counters.bytesReceived)],
    ])
  }
}

function give(client: Client, topic: string, value: string, id: number, retain: boolean): void {
  const form = { qos: 0, packetId: 0, properties: empty, expirySeconds: -1, id }
  const packet = retainedPacket(client.isV5, topic, Buffer.from(value), form)
  // The lowest bit of the first byte is the retain flag.
  if (!retain) packet.head[0] = (packet.head[0] as number) & ~1
  if (client.takesDirect(packet.length)) writeAll(client.out, packet)
}
