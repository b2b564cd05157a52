// An MQTT bridge is a client of two brokers: the remote one, and this node, which it reaches without a socket.
// While the two are apart, messages wait in its sessions.

import type { ISubscription } from 'mqtt-packet'
import type { BridgeDefinition, TopicRule } from '../../../shared/links/mqtt-bridge.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import { parseUri } from '../../../shared/links/uri.ts'
import type { JsonObject } from '../../../shared/message/json-table.ts'
import { PacketType } from '../../mqtt/codec/constants.ts'
import { bridgeClientPrefix } from '../../mqtt/mapping/topic.ts'
import { ClientSocket, openSocket } from '../ends/client-socket.ts'
import { UriRotation } from '../ends/connect.ts'
import { Attempt } from '../runtime/attempt.ts'
import { lastingName } from '../runtime/lasting-name.ts'
import type { LinkTask } from '../runtime/link.ts'
import type { ConnectOptions } from './client.ts'
import { MqttClient, VersionRefusal } from './client.ts'
import { Relay } from './relay.ts'

/** Messages of QoS 1 and 2 that the remote broker may have in flight. */
const windowMax = 1000
const neverExpires = 0xffff_ffff
/**
 * The local session has this mark until the remote broker has forgotten the packet ids of earlier sessions. It
 * is kept in the session, so that it outlasts a restart and a new definition.
 */
const newSessionMark = '$SYS/bridge/new-session'

export class MqttBridge implements LinkTask {
  readonly reconnectDelayMs: number
  readonly vhost: string
  /** False once the vhost is deleted, and the local session with it. */
  private readonly hasVhost: () => boolean
  readonly name: string
  /** The default is known once the bridge has tried to connect. */
  private clientId: string | undefined
  private readonly definition: BridgeDefinition
  private readonly uris: UriRotation
  private isPrivate: boolean
  /** `collecting`: the local subscriptions were made while the remote broker was out of reach. */
  private phase: 'new' | 'collecting' | 'bridged' = 'new'

  constructor(vhost: string, name: string, definition: BridgeDefinition, hasVhost: () => boolean) {
    this.hasVhost = hasVhost
    this.vhost = vhost
    this.name = name
    this.clientId = definition.clientId
    this.definition = definition
    this.reconnectDelayMs = definition.reconnectDelayMs
    this.uris = new UriRotation(definition.uris)
    this.isPrivate = definition.triesPrivate && definition.version < 5
  }

  describe(): JsonObject {
    return { uri: this.uris.current().shown, client_id: this.clientId }
  }

  async open(attempt: Attempt): Promise<void> {
    const { incoming, isCleanSession, outgoing } = this.definition
    attempt.defer(() => this.collect(attempt))
    const remote = await this.uris.open((uri) => this.connectRemote(attempt, uri, isCleanSession))
    const local = await connectLocal(attempt, this, remote.receiveMaximum, false)
    const isLocalNew = !local.hasSession || (await local.unmark(newSessionMark))
    // Only removing the mark tells whether it is there, and this attempt may still fail.
    if (isLocalNew) await local.mark(newSessionMark)
    if (!remote.hasSession) await forgetStaleIds(local, incoming)
    if (isLocalNew) {
      await forgetStaleIds(remote, outgoing)
      await local.unmark(newSessionMark)
    }
    const isResumed = local.hasSession && remote.hasSession
    await Promise.all([
      local.subscribe(subscriptionsOf(outgoing, isResumed && this.phase !== 'collecting')),
      remote.subscribe(subscriptionsOf(incoming, isResumed)),
    ])
    if (attempt.ending !== undefined) return
    this.phase = 'bridged'
    this.notify(remote, '1')
    attempt.defer(() => this.notify(remote, '0'))
    const inward = new Relay(attempt, remote, local, incoming)
    const outward = new Relay(attempt, local, remote, outgoing)
    attempt.forwarders.push(inward, outward)
    startRelays(remote, inward, outward)
    startRelays(local, outward, inward)
  }

  /** Ends both sessions, so that no broker collects messages for a bridge that is gone. */
  async discard(attempt: Attempt): Promise<void> {
    if (this.hasVhost()) await connectLocal(attempt, this, 1, true)
    await this.connectRemote(attempt, this.uris.current(), true)
  }

  /** Lets messages wait for a remote broker that has not been reached so far. */
  private async collect({ ending, host, title }: Attempt): Promise<void> {
    if (this.phase !== 'new' || ending !== 'failed') return
    await Attempt.once(host, title, async (attempt) => {
      const local = await connectLocal(attempt, this, 1, false)
      if (!local.hasSession) await local.mark(newSessionMark)
      await local.subscribe(
        subscriptionsOf(this.definition.outgoing, false).map((each) => ({
          ...each,
          rh: RetainHandling.never,
        })),
      )
      this.phase = 'collecting'
    })
  }

  private async connectRemote(attempt: Attempt, uri: LinkUri, clean: boolean): Promise<MqttClient> {
    const vhost = this.vhost === '/' ? [] : [this.vhost]
    this.clientId ??= [await lastingName(attempt.host), ...vhost, this.name].join('.')
    const { keepAliveSeconds, notificationTopic: topic, version } = this.definition
    const client = await openSocket(attempt, uri, (socket) => new MqttClient(socket, version))
    try {
      await client.connect({
        clientId: this.clientId,
        ...sessionOptions(clean, windowMax),
        keepalive: keepAliveSeconds,
        bridgeMode: this.isPrivate,
        ...(uri.user && { username: uri.user }),
        ...(uri.password && { password: Buffer.from(uri.password) }),
        ...(topic && { will: { topic, payload: Buffer.from('0'), qos: 0, retain: true } }),
      })
      return client
    } catch (error) {
      // To a broker that knows no bridges, their flag looks like an unknown version.
      if (!(this.isPrivate && error instanceof VersionRefusal)) throw error
      this.isPrivate = false
      return this.connectRemote(attempt, uri, clean)
    }
  }

  private notify(remote: MqttClient, payload: string): void {
    const { notificationTopic: topic } = this.definition
    if (topic !== undefined)
      remote.send({ cmd: 'publish', topic, payload, qos: 0, dup: false, retain: true })
  }
}

export async function connectLocal(
  attempt: Attempt,
  { name, vhost }: { readonly name: string; readonly vhost: string },
  window: number,
  clean: boolean,
): Promise<MqttClient> {
  const uri = { ...parseUri('mqtt://', 'uri', { mqtt: 0 }), shown: 'this node' }
  const client = await new Promise<MqttClient>((resolve) => {
    attempt.host.connectMqtt(attempt.title, vhost, (host) => {
      const socket = new ClientSocket(attempt, uri, host, (own) => new MqttClient(own, 5))
      resolve(socket.protocol as MqttClient)
      return socket
    })
  })
  attempt.defer(() => client.socket.end())
  await client.connect({
    clientId: bridgeClientPrefix + name,
    ...sessionOptions(clean, window),
  })
  return client
}

function sessionOptions(clean: boolean, receiveMaximum: number): Partial<ConnectOptions> {
  return { clean, properties: { sessionExpiryInterval: clean ? 0 : neverExpires, receiveMaximum } }
}

/** When a subscription is sent the retained messages [MQTT 5, 3.8.3.1]. */
const RetainHandling = { always: 0, ifNew: 1, never: 2 } as const

/**
 * `nl` keeps a broker from sending back what the bridge has published, and `rap` keeps the retain flag. A
 * resumed session has queued every change of a retained message, and an old one could replace a newer one.
 */
function subscriptionsOf(rules: readonly TopicRule[], isResumed: boolean): ISubscription[] {
  return rules.map(({ filter, qos }) => {
    const rh = isResumed && qos > 0 ? RetainHandling.ifNew : RetainHandling.always
    return { topic: filter, qos, nl: true, rap: true, rh }
  })
}

/** A source that has lost its session uses packet ids again, and the target would take those for duplicates. */
async function forgetStaleIds(target: MqttClient, rules: readonly TopicRule[]): Promise<void> {
  const hasQos2 = target.qosMax === 2 && rules.some(({ qos }) => qos === 2)
  if (hasQos2 && target.hasSession) await target.releaseAll()
}

function startRelays(client: MqttClient, from: Relay, to: Relay): void {
  client.start((type, packet) => {
    if (type === PacketType.publish) from.onPublish(packet)
    else if (type === PacketType.pubrel) from.onRelease(packet.packetId)
    else to.onAnswer(type, packet)
  })
}
