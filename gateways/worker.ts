// The entry of a gateway thread that serves protocols of messages. On a small machine a shard works on
// the same thread: its module is loaded by its URL, since gateways do not know the core.

import { parentPort, workerData } from 'node:worker_threads'
import type { LocalShardModule } from '../shared/bus/local-shard.ts'
import type { GatewayMail, GatewayStart } from '../shared/bus/mail.ts'
import type { Config } from '../shared/config/schema.ts'
import { limitHeapGrowth } from '../shared/system/garbage.ts'
import { runGatewayThread } from './gateway-thread.ts'
import { planServices } from './services.ts'

// The first of these threads is started before the configuration is known (core/main.ts).
if (workerData === undefined) parentPort?.once('message', run)
else void run(workerData)

async function run(start: GatewayStart): Promise<void> {
  const { localShard } = start
  const loaded: LocalShardModule | undefined = localShard && (await import(localShard.url))
  runGatewayThread(
    ({ protocols, settings }) => ({ services: planServices(protocols, settings as Config) }),
    start,
    localShard && loaded?.startLocalShard(localShard),
  )
  // The recovery of the shards comes before this, and would only be slowed by more collections.
  parentPort?.on('message', ({ mail }: GatewayMail) => {
    if (mail === 'listen') limitHeapGrowth()
  })
}
