// MQTT clients with wills of each kind, and a session that collects what is published of them.

import type { IClientOptions } from 'mqtt'

/** Its will goes to `will/NAME`. With a delay, its session outlasts the connection. */
export function deviceWithWill(name: string, delaySeconds = 0): IClientOptions {
  // They are so large that some dozens fill a page of the search for lost wills.
  const properties = { willDelayInterval: delaySeconds, correlationData: Buffer.alloc(3000) }
  return {
    clientId: name,
    protocolVersion: 5,
    clean: delaySeconds === 0,
    properties: { sessionExpiryInterval: delaySeconds === 0 ? 0 : 3600 },
    will: { topic: `will/${name}`, payload: Buffer.from(name), qos: 1, retain: true, properties },
  }
}

export const willWatcher: IClientOptions = { clientId: 'watcher', protocolVersion: 4, clean: false }
