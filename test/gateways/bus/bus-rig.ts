// A client of the bus without a protocol or a socket, on scripted shards.

import { BusConnection } from '../../../gateways/bus/bus-connection.ts'
import type { ConnectionEvents } from '../../../gateways/bus/bus-host.ts'
import type { RigOptions } from '../gateway-rig.ts'
import { ShardsRig } from '../gateway-rig.ts'

export class BusRig extends ShardsRig {
  readonly bus: BusConnection
  /** What the connection was told without having asked. */
  readonly told: string[] = []

  constructor(options: RigOptions = {}) {
    super(options)
    const events: ConnectionEvents = {
      onForced: ({ text }) => this.told.push(text),
      onClientIdWanted: () => this.told.push('client id wanted'),
    }
    const bus = new BusConnection(this.host, events)
    this.bus = bus
    this.participant = {
      get blocked() {
        return bus.waits !== 0
      },
      resume: () => bus.resume(),
      onFlushed: () => bus.onFlushed(),
    }
  }

  /** Opens vhost `/`; forgets what was asked for that. */
  open(clientId?: string): this {
    const options = { vhost: '/', name: 'test', ...(clientId === undefined ? {} : { clientId }) }
    this.bus.open(options, () => undefined)
    this.settle()
    this.asked.length = 0
    return this
  }

  /** What was asked since the last call, as `op@shard`. */
  requests(): string[] {
    return this.asked.splice(0).map(({ op, shard }) => `${op}@${shard}`)
  }
}
