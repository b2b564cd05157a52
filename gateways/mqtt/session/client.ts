// What the parts of one MQTT connection share: who the client is, what it can take, and how to
// reach it and the shards.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { receivedQueue } from '../../../shared/message/mqtt-qos2-queues.ts'
import { mapKey } from '../../../shared/text-map.ts'
import type { ChannelEvents } from '../../bus/bus-channel.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import { copyOut } from '../../bus/message-output.ts'
import type { Outbox, SessionHost } from '../../host/protocol.ts'
import { Reason, Version } from '../codec/constants.ts'
import { ackSizeMax, writeAck } from '../codec/encoder.ts'
import type { ServerPacket } from '../codec/packets.ts'
import { generatePacket } from '../codec/packets.ts'
import type { MqttSettings } from '../mapping/settings.ts'
import type { Counters } from './counters.ts'
import type { MessageView } from './message-view.ts'
import type { PublishForm } from './publish-writer.ts'
import { SubscriptionSet } from './subscription.ts'

/** What the connection itself does for its parts. */
export interface ClientOwner extends ChannelEvents {
  /** Ends the connection for this reason. Clients of MQTT 5 are told it in a DISCONNECT. */
  disconnect(reason: number, text: string): void
}

export class Client {
  readonly host: SessionHost
  readonly bus: BusConnection
  readonly out: Outbox
  readonly settings: MqttSettings
  /** From the CONNACK on, those of its vhost. */
  counters: Counters
  /** Its user has the tag `monitoring` or `administrator`, so `$SYS` tells it about all vhosts. */
  isMonitor = false
  readonly owner: ClientOwner
  readonly subscriptions: SubscriptionSet
  version: Version
  clientId: string
  /**
   * The name of the client's session: the client id, shortened if it is very long (see
   * sessionName).
   */
  session: string
  /**
   * A hash of the client id. It goes along with each message that the client publishes, so that
   * subscriptions with the option No Local can leave out their own.
   */
  publisherHash: Uint8Array
  /** Seconds that the session outlives the connection. */
  expirySeconds: number
  /** The largest packet that the client accepts. */
  packetSizeMax: number
  /** How many messages of QoS 1 and 2 the client accepts before it has acknowledged some. */
  receiveMaximum: number
  /** How many topic aliases the client accepts. */
  aliasMax: number
  wantsProblems: boolean
  /** The client has its CONNACK, and its connection has not ended. */
  live: boolean
  /**
   * Messages that the client was not sent, because it read too slowly or they were too large for
   * it.
   */
  dropped: number
  /** While retained messages wait to be sent: is told of each newer one that the client gets first. */
  onRetainedOvertaken: ((topic: string) => void) | undefined = undefined
  /** The permissions have changed, and the subscriptions were not checked since. */
  isAccessInDoubt = false
  /** Whether its vhost was being migrated when it last asked. */
  isMigrating = false
  /** Is called whenever the host resumes the connection. */
  onResumed: (() => void) | undefined = undefined
  private channel: BusChannel | undefined
  private aliases: Map<string, number> | undefined
  /** Bytes of QoS 0 messages that were written since the outbox was last given to the socket. */
  private unsentQos0Bytes: number
  /** One packet that is larger than the limit for these bytes may wait besides them. */
  private hasUnsentLarge = false
  private hasWarned: boolean

  constructor(
    host: SessionHost,
    bus: BusConnection,
    settings: MqttSettings,
    counters: Counters,
    owner: ClientOwner,
  ) {
    this.host = host
    this.bus = bus
    this.out = host.out
    this.settings = settings
    this.counters = counters
    this.owner = owner
    this.subscriptions = new SubscriptionSet()
    this.version = Version.mqtt311
    this.clientId = ''
    this.session = ''
    this.publisherHash = noBytes
    this.expirySeconds = 0
    this.packetSizeMax = Number.POSITIVE_INFINITY
    this.receiveMaximum = 65535
    this.aliasMax = 0
    this.wantsProblems = true
    this.live = false
    this.dropped = 0
    this.channel = undefined
    this.aliases = undefined
    this.unsentQos0Bytes = 0
    this.hasWarned = false
  }

  get isV5(): boolean {
    return this.version === Version.mqtt5
  }

  /** Whether the session outlives the connection. */
  get durable(): boolean {
    return this.expirySeconds > 0
  }

  /**
   * The channel through which the client publishes and consumes. It is opened when it is first
   * needed.
   */
  busChannel(): BusChannel {
    this.channel ??= new BusChannel(this.bus, this.owner)
    return this.channel
  }

  /** The link to the shard that takes all its messages: one, so that they keep their order. */
  ingress(): GatewayLink {
    const channel = this.busChannel()
    if (channel.link !== undefined) return channel.link
    // The shard that keeps the ids of the client's QoS 2 messages: each id is then in the same log
    // as its message (see received-ids.ts).
    if (this.durable) return channel.ingress('', receivedQueue(this.session))
    return channel.ingress(this.settings.exchange, '')
  }

  /** Writes an acknowledgement, unless the connection has ended. */
  ack(type: number, packetId: number, reason: number): void {
    if (!this.live) return
    const { out } = this
    out.reserve(ackSizeMax)
    out.at = writeAck(out.bytes, out.at, type, packetId, this.isV5 ? reason : 0)
    out.touch()
  }

  /** Writes any other packet. This is for those that are rare, since it builds objects. */
  send(packet: ServerPacket): void {
    const bytes = generatePacket(packet, this.version)
    if (bytes.length > this.packetSizeMax) return
    const { out } = this
    copyOut(out, bytes, 0, bytes.length)
    out.touch()
  }

  // HOT: once per message of QoS 0
  /**
   * Whether the client can be sent a QoS 0 packet of this size. It cannot if the packet is too
   * large for it, or if it reads so slowly that too many bytes wait already.
   */
  takesDirect(size: number): boolean {
    if (!this.live) return false
    if (size > this.packetSizeMax) {
      this.dropped++
      this.counters.dropped++
      return false
    }
    this.unsentQos0Bytes += size
    if (this.unsentQos0Bytes <= this.settings.slowConsumerBytes) {
      this.counters.sent++
      return true
    }
    this.unsentQos0Bytes -= size
    if (size > this.settings.slowConsumerBytes && !this.hasUnsentLarge) {
      this.hasUnsentLarge = true
      this.counters.sent++
      return true
    }
    this.overflow()
    return false
  }

  /** The socket has taken everything written so far. */
  onFlushed(): void {
    this.hasUnsentLarge = false
    this.unsentQos0Bytes = 0
    this.hasWarned = false
  }

  /** Looks up the topic's alias for `form`, or gives the topic a new one. */
  chooseAlias(view: MessageView, form: PublishForm): void {
    form.alias = 0
    form.aliasKnown = false
    if (this.aliasMax === 0) return
    this.aliases ??= new Map()
    const topic = mapKey(
      view.topicBytes.toString('latin1', view.topicAt, view.topicAt + view.topicSize),
    )
    const known = this.aliases.get(topic)
    if (known !== undefined) {
      form.alias = known
      form.aliasKnown = true
    } else if (this.aliases.size < this.aliasMax) {
      form.alias = this.aliases.size + 1
      this.aliases.set(topic, form.alias)
    }
  }

  /**
   * The packet that `chooseAlias` was called for is not sent after all, so the client would not
   * know a new alias.
   */
  dropAlias(form: PublishForm): void {
    if (form.alias === 0 || form.aliasKnown || this.aliases === undefined) return
    for (const [topic, alias] of this.aliases) {
      if (alias === form.alias) this.aliases.delete(topic)
    }
  }

  /** Settles a delivery. */
  settle(shard: number, deliveryId: number, outcome: number): void {
    this.busChannel().settle(shard, deliveryId, outcome, false)
  }

  /** Calls `done` when all that the channel has settled on a shard is as durable as its messages were. */
  sync(shard: number, done: () => void): void {
    const channel = this.busChannel().slot
    this.bus.requestMeanwhile(shard, { op: 'sync', channel }, done)
  }

  private overflow(): void {
    this.dropped++
    this.counters.dropped++
    if (this.settings.slowConsumerPolicy === 'disconnect') {
      this.owner.disconnect(Reason.quotaExceeded, 'the client reads too slowly')
      return
    }
    if (this.hasWarned) return
    this.hasWarned = true
    const { log, peer } = this.host
    log.warn(`MQTT client reads too slowly: messages of QoS 0 are dropped`, {
      peer: peer.name,
      client_id: this.session,
    })
  }
}

const noBytes = new Uint8Array(0)
