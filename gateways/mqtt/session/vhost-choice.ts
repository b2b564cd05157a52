// Chooses the virtual host of an MQTT client, by the rules of RabbitMQ: the first one that applies.

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import type { Clock } from '../../host/protocol.ts'

/** Global parameters are asked for again when they are older than this. */
const keptMs = 1000
const portParameter = 'mqtt_port_to_vhost_mapping'
const certificateParameter = 'mqtt_default_vhosts'

export class VhostChoice {
  private readonly port: GatewayPort
  private readonly clock: Clock
  private readonly defaultVhost: string
  /**
   * Global parameters, and until when they need not be asked for again. They are kept because every
   * login needs them.
   */
  private parameters: ReadonlyMap<string, unknown>
  private parametersUntil: number

  constructor(port: GatewayPort, clock: Clock, defaultVhost: string) {
    this.port = port
    this.clock = clock
    this.defaultVhost = defaultVhost
    this.parameters = new Map()
    this.parametersUntil = 0
  }

  /**
   * Finds the vhost and the user name for what a client gives as user name. A client with a
   * certificate gets what the parameter `mqtt_default_vhosts` says, else the vhost of the port,
   * else that of a name like `vhost:user`. For other clients `vhost:user` comes first, then the
   * port. The setting `mqtt.vhost` comes last.
   */
  choose(
    name: string,
    localPort: number,
    byCertificate: boolean,
    done: (vhost: string, user: string) => void,
  ): void {
    // The colons of a URI in a certificate separate no vhost from a user.
    const colon = byCertificate && /^urn:|:\/\//.test(name) ? -1 : name.lastIndexOf(':')
    if (!byCertificate && colon >= 0) {
      done(name.slice(0, colon), name.slice(colon + 1))
      return
    }
    this.findParameters((parameters) => {
      const byName = byCertificate ? textIn(parameters.get(certificateParameter), name) : undefined
      const byPort = textIn(parameters.get(portParameter), String(localPort))
      if (byName !== undefined) done(byName, name)
      else if (byPort !== undefined) done(byPort, name)
      else if (colon >= 0) done(name.slice(0, colon), name.slice(colon + 1))
      else done(this.defaultVhost, name)
    })
  }

  private findParameters(done: (parameters: ReadonlyMap<string, unknown>) => void): void {
    const now = this.clock.now()
    if (now < this.parametersUntil) {
      done(this.parameters)
      return
    }
    this.port.command({ op: 'listGlobalParameters' }, (answer) => {
      const items = answer.error === undefined ? answer.items : []
      this.parameters = new Map(items.map(({ name, value }) => [name, value]))
      this.parametersUntil = now + keptMs
      done(this.parameters)
    })
  }
}

function textIn(table: unknown, key: string): string | undefined {
  if (typeof table !== 'object' || table === null || !Object.hasOwn(table, key)) return undefined
  const value: unknown = (table as Readonly<Record<string, unknown>>)[key]
  return typeof value === 'string' ? value : undefined
}
