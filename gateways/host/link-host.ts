// What a gateway provides for links: the bus, and connections that the broker opens itself.

import type { Socket } from 'node:net'
import type { Config } from '../../shared/config/schema.ts'
import type { LogFiles } from '../../shared/stream/log-cursor.ts'
import type { Pace } from './admission/admission.ts'
import { BusWaits } from './bus-waits.ts'
import type { Gateway } from './gateway.ts'
import type { MqttState, MqttStateHost } from './mqtt-state.ts'
import { createPipe } from './pipe-transport.ts'
import type { GatewayHost, Peer, Protocol, Session, SessionHost } from './protocol.ts'
import { SocketTransport } from './transport.ts'

export interface LinkHost extends GatewayHost {
  readonly settings: Config
  /** For logins at this node. */
  readonly gateway: GatewayHost
  readonly pace: Pace
  readonly files: LogFiles
  readonly whenMoved: BusWaits['whenMoved']
  /** At that time, whoever waits in `whenMoved` and every blocked session tries again. */
  wakeAt(at: number): void
  /** Runs a session on a connected socket, as on one that a listener has accepted. */
  adopt(socket: Socket, createSession: (host: SessionHost) => Session): void
  /** Runs a session as an MQTT client of this node, without a socket and without a login. */
  connectMqtt(name: string, vhost: string, createSession: (host: SessionHost) => Session): void
  mqttState(): MqttState
}

/** The limits that an operator has set for devices would make a bridge slow, or lose its backlog. */
const bridgeSettings: Partial<Config> = {
  'mqtt.max_session_expiry_interval_seconds': 0xffff_ffff,
  'mqtt.prefetch': 1000,
  'mqtt.receive_maximum': 65_535,
  'mqtt.durable_queue_type': 'classic',
  'mqtt.slow_consumer_policy': 'drop',
}

export function createLinkHost(
  gateway: Gateway,
  mqtt: Protocol,
  openMqttState: (host: MqttStateHost) => MqttState,
): LinkHost {
  const { host, loop } = gateway
  const waits = new BusWaits(loop)
  let mqttForBridges: Protocol | undefined
  const whenMoved: LinkHost['whenMoved'] = (proceed) => waits.whenMoved(proceed)
  return {
    ...host,
    settings: host.settings as Config,
    gateway: host,
    files: gateway.files,
    pace: (kind, step) => loop.slices.pace(kind, step),
    whenMoved,
    wakeAt: (at) => loop.time.callAt(at, () => loop.retryWaiting()),
    adopt: (socket, createSession) => {
      const transport = new SocketTransport(socket, false)
      gateway.connect(transport, peerOf(socket), { name: 'link', createSession })
    },
    connectMqtt: (name, bridgeVhost, createSession) => {
      mqttForBridges ??= startForBridges(gateway, mqtt)
      const [server, client] = createPipe()
      const peer = { ...peerOf({}), name, bridgeVhost }
      gateway.connect(server, peer, mqttForBridges)
      gateway.connect(client, peer, { name: 'link', createSession })
    },
    mqttState: () => {
      // Whoever uses MQTT first on a thread gives it its settings.
      mqttForBridges ??= startForBridges(gateway, mqtt)
      return openMqttState({ ...host, whenMoved })
    },
  }
}

function startForBridges(gateway: Gateway, mqtt: Protocol): Protocol {
  const settings = { ...gateway.settings, ...bridgeSettings }
  gateway.startBackground(mqtt, settings)
  return { name: mqtt.name, createSession: (host) => mqtt.createSession(host, settings) }
}

function peerOf(socket: Partial<Socket>): Peer {
  const { localAddress = '', localPort = 0, remoteAddress = '', remotePort = 0 } = socket
  return {
    name: `${localAddress}:${localPort} -> ${remoteAddress}:${remotePort}`,
    address: remoteAddress,
    port: remotePort,
    localAddress,
    localPort,
    loopback: false,
    isLink: true,
    tls: 'encrypted' in socket,
    certificateUser: undefined,
  }
}
