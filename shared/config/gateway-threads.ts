// How many gateways serve a protocol. Core starts so many, and each of them has to know of the others.

import type { Config } from './schema.ts'
import type { ProtocolName } from './services.ts'
import { serviceListeners } from './services.ts'

/** Whoever gets the key of session tickets can read the sessions of TLS 1.2 that it was used for. */
export const ticketKeyMs: number = 3_600_000

/** The setting `workers`, but at most 1 if the ports cannot be shared. */
export function countGateways(config: Config, protocol: ProtocolName): number {
  const asked = config[`gateways.${protocol}.workers`]
  return canSharePorts(config, protocol, process.platform) ? asked : Math.min(1, asked)
}

/** Only Linux spreads the connections of one port over several listeners. With port 0, each would get another port. */
export function canSharePorts(config: Config, protocol: ProtocolName, platform: string): boolean {
  const addresses = serviceListeners[protocol].flatMap(({ key }) => config[key])
  return platform === 'linux' && addresses.every(({ port }) => port !== 0)
}
