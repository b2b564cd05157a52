// What `import ... from 'warren-broker'` gives.

import type { Broker, BrokerOptions } from './api.ts'
import { startBroker } from './broker.ts'

export type * from './api.ts'

/** Starts a broker for tests on this thread. It listens on free ports and keeps everything in memory. */
export function createBroker(options: BrokerOptions = {}): Promise<Broker> {
  return startBroker(options)
}
