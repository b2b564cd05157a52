// Acts for a client that is not connected: publishes its will, ends its session. On the bus it is a
// connection like any other, with that client's user and permissions, but without a socket.

import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { sessionName } from '../../../shared/message/mqtt-session-name.ts'
import { BusChannel } from '../../bus/bus-channel.ts'
import { BusConnection } from '../../bus/bus-connection.ts'
import type { BusHost } from '../../bus/bus-host.ts'
import type { Clock } from '../../host/protocol.ts'
import { publisherHash } from '../mapping/native-form.ts'
import type { MqttSettings } from '../mapping/settings.ts'
import type { Source } from './publishing.ts'
import type { SessionUser } from './session-user.ts'

/** The client in whose name the connection acts. */
export interface AbsentName extends SessionUser {
  readonly vhost: string
  readonly clientId: string
}

export class AbsentClient implements Source {
  readonly bus: BusConnection
  readonly settings: MqttSettings
  readonly session: string
  readonly publisherHash: Uint8Array
  /** There is no client that could be told whether a queue wanted its message. */
  readonly isV5 = false
  readonly name: AbsentName
  private channel: BusChannel | undefined

  constructor(host: BusHost, settings: MqttSettings, name: AbsentName) {
    this.bus = new BusConnection(host, { onForced: () => undefined })
    this.settings = settings
    this.session = sessionName(name.clientId)
    this.publisherHash = publisherHash(name.clientId)
    this.name = name
    this.channel = undefined
  }

  /** Enters the vhost. `done` gets the reason if the user has lost the right to do that. */
  open(done: (error: Refusal | undefined) => void): void {
    const { clientId, incarnation, user, vhost } = this.name
    this.bus.user = user
    this.bus.incarnation = incarnation
    this.bus.open({ vhost, clientId, name: 'absent client', ignoresLimits: true }, ({ error }) =>
      done(error),
    )
  }

  busChannel(): BusChannel {
    this.channel ??= new BusChannel(this.bus, { onError: () => undefined })
    return this.channel
  }

  ingress(): GatewayLink {
    const channel = this.busChannel()
    return channel.link ?? channel.ingress(this.settings.exchange, '')
  }
}

/** The surroundings of such a connection. It reads from no socket, so no timer has to wake it. */
export function busHostOf(port: BusHost['port'], clock: Clock): BusHost {
  return { port, now: () => clock.now(), wakeAt: () => undefined }
}
