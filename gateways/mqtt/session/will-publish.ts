// Publishes a will in the name of its client.

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import { forAll } from '../../../shared/countdown.ts'
import type { Log } from '../../../shared/log.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import type { Clock } from '../../host/protocol.ts'
import { PropertyScan } from '../codec/property-scan.ts'
import type { MqttSettings } from '../mapping/settings.ts'
import type { AbsentName } from './absent-client.ts'
import { AbsentClient, busHostOf } from './absent-client.ts'
import type { Client } from './client.ts'
import type { KeyValueClient } from './key-value-client.ts'
import type { Source } from './publishing.ts'
import { noPacket, Publishing } from './publishing.ts'
import { mayPublish } from './queue-requests.ts'
import type { RetainedStore } from './retained-store.ts'
import type { Retries } from './retries.ts'
import { hasInternalPermissions } from './session-user.ts'
import type { Will } from './will.ts'

/**
 * `done` gets the will of a CONNECT if its user may publish it. Not every backend can be asked that later. One that is
 * down refuses too, so `refuse` is called for its users, who must not lose their wills without notice.
 */
export function checkWill(
  client: Client,
  will: Will | undefined,
  done: (permitted: Will | undefined) => void,
  refuse: () => void,
): void {
  if (will === undefined) return done(undefined)
  mayPublish(client, will.topic, (allowed) => {
    if (allowed) return done(will)
    if (!hasInternalPermissions(client.bus)) return refuse()
    const fields = { client_id: client.session, topic: will.topic }
    client.host.log.warn('MQTT: a will is dropped, since its user may not publish it', fields)
    done(undefined)
  })
}

export interface WillContext {
  readonly port: GatewayPort
  readonly log: Log
  readonly clock: Clock
  readonly settings: MqttSettings
  readonly store: KeyValueClient
  readonly retained: RetainedStore
  readonly retries: Retries
}

/** The next connection of the client waits at most this long for the queues to confirm a will. */
const confirmMs = 5000

type Sender = Source & { readonly bus: BusConnection }

/** A will on its way to the queues. */
interface Flight {
  /** Ends it without a confirm, as soon as the will is in the ring. */
  stopWaiting: () => void
  readonly waiting: (() => void)[]
}

export class WillPublisher {
  private readonly context: WillContext
  /** By the connection that has the client id. */
  private readonly flights: Map<BusConnection, Flight> = new Map()

  constructor(context: WillContext) {
    this.context = context
  }

  /** Publishes by the connection of the client. `done` is called when the queues have the will, or have refused it. */
  publish(sender: Sender, will: Will, holder: BusConnection, done: () => void): void {
    this.send(sender, will, holder, this.begin(holder, done))
  }

  /** The same by a new connection in the name of the will's user. */
  publishFor(
    name: AbsentName & { readonly vhostId: number },
    will: Will,
    holder: BusConnection | undefined,
    done: () => void,
  ): void {
    const { clock, log, port, settings, store } = this.context
    const client = new AbsentClient(busHostOf(port, clock), settings, name)
    const { bus } = client
    const end = this.begin(holder ?? bus, done)
    client.open((error) => {
      if (error !== undefined) {
        const fields = { client_id: client.session, reason: error.text }
        log.warn('MQTT: a will is dropped, since its user has lost the access', fields)
        return end()
      }
      const close = (): void => {
        store.closeAfterWrites(bus)
        end()
      }
      // The vhost may have been deleted, and its name given to another one.
      if (bus.vhostId === name.vhostId) this.send(client, will, holder ?? bus, close)
      else close()
    })
  }

  /** For a connection that a shard or a journal has ended, and which may get no confirm. */
  stopWaiting(holder: BusConnection): void {
    this.flights.get(holder)?.stopWaiting()
  }

  /** Calls `next` when this connection has no will under way. */
  afterWill(holder: BusConnection, next: () => void): void {
    const flight = this.flights.get(holder)
    if (flight === undefined) next()
    else flight.waiting.push(next)
  }

  /** Calls `next` when the wills that are under way now have arrived. */
  afterAll(next: () => void): void {
    forAll([...this.flights.keys()], (holder, arrived) => this.afterWill(holder, arrived), next)
  }

  /** Returns the function that ends the flight. */
  private begin(holder: BusConnection, done: () => void): () => void {
    const waiting = [done]
    this.flights.set(holder, { stopWaiting: () => undefined, waiting })
    return () => {
      this.flights.delete(holder)
      for (const next of waiting) holder.guard(next)
    }
  }

  private send(sender: Sender, will: Will, holder: BusConnection, done: () => void): void {
    const { clock, retained, retries } = this.context
    const { bus } = sender
    let source: Source | undefined
    let state: 'unsent' | 'published' | 'sent' | 'over' = 'unsent'
    let waitMs = confirmMs
    let sentAt = 0
    const finish = (): void => {
      if (state === 'over') return
      state = 'over'
      done()
    }
    const advance = (): void => {
      // What the client has published goes first. The ring may also have been too full for the will.
      if (state === 'unsent' && bus.retry()) {
        source ??= withOwnChannel(sender, finish)
        if (publishWill(source, bus, holder, clock, retained, will)) state = 'published'
      }
      if (state === 'published' && bus.retry()) [state, sentAt] = ['sent', clock.now()]
    }
    const attempt = (): boolean => {
      if (!bus.closed) bus.guard(advance)
      if (bus.closed || (state === 'sent' && clock.now() >= sentAt + waitMs)) finish()
      return state === 'over'
    }
    const flight = this.flights.get(holder) as Flight
    flight.stopWaiting = () => {
      waitMs = 0
      attempt()
    }
    retries.untilDone(attempt)
  }
}

/** The only confirm on this channel is that of the will. It leads to the same shard, so the will overtakes nothing. */
function withOwnChannel(sender: Sender, onOutcome: () => void): Source {
  const { bus, publisherHash, settings } = sender
  const { shard } = sender.ingress()
  const channel = new BusChannel(bus, { onConfirm: onOutcome, onError: onOutcome }, { shard })
  const link = channel.ingress(settings.exchange, '')
  return { settings, publisherHash, isV5: false, busChannel: () => channel, ingress: () => link }
}

/** False means that there is no memory for the message now. */
function publishWill(
  source: Source,
  bus: BusConnection,
  holder: BusConnection,
  clock: Clock,
  retained: RetainedStore,
  will: Will,
): boolean {
  const publishing = new Publishing(source, clock)
  const topic = encodeUtf8(will.topic)
  if (!publishing.setTopic(topic, 0, topic.length)) return true
  const { payload, properties, qos, retain } = will
  const scan = new PropertyScan()
  scan.scan(properties, 0, properties.length)
  const packet = {
    qos,
    retain,
    packetId: noPacket,
    idKey: noKey,
    scan,
    bytes: properties,
    propsAt: 0,
    propsSize: properties.length,
    payloadBytes: payload,
    payloadAt: 0,
    payloadSize: payload.length,
  }
  if (!publishing.publish(packet)) return false
  if (retain && source.settings.retained && !retained.refuses(packet))
    retained.keep(bus, will.topic, packet, () => undefined, holder)
  return true
}

const noKey = new Uint8Array(0)
