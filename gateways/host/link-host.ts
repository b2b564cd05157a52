// What a gateway provides for links: the bus, and connections that the broker opens itself.

import type { Socket } from 'node:net'
import type { Config } from '../../shared/config/schema.ts'
import { BusWaits } from './bus-waits.ts'
import type { Gateway } from './gateway.ts'
import type { GatewayHost, Peer, Session, SessionHost } from './protocol.ts'
import { SocketTransport } from './transport.ts'

export interface LinkHost extends GatewayHost {
  readonly settings: Config
  /** For logins at this node. */
  readonly gateway: GatewayHost
  readonly whenMoved: BusWaits['whenMoved']
  /** At that time, whoever waits in `whenMoved` and every blocked session tries again. */
  wakeAt(at: number): void
  /** Runs a session on a connected socket, as on one that a listener has accepted. */
  adopt(socket: Socket, createSession: (host: SessionHost) => Session): void
}

export function createLinkHost(gateway: Gateway): LinkHost {
  const { host, loop } = gateway
  const waits = new BusWaits(loop)
  return {
    ...host,
    settings: host.settings as Config,
    gateway: host,
    whenMoved: (proceed) => waits.whenMoved(proceed),
    wakeAt: (at) => loop.time.callAt(at, () => loop.retryWaiting()),
    adopt: (socket, createSession) => {
      const transport = new SocketTransport(socket, false)
      gateway.connect(transport, peerOf(socket), { name: 'link', createSession })
    },
  }
}

function peerOf(socket: Socket): Peer {
  const { localAddress = '', localPort = 0, remoteAddress = '', remotePort = 0 } = socket
  return {
    name: `${localAddress}:${localPort} -> ${remoteAddress}:${remotePort}`,
    address: remoteAddress,
    port: remotePort,
    localAddress,
    localPort,
    loopback: false,
    tls: 'encrypted' in socket,
    certificateUser: undefined,
  }
}
