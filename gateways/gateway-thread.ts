// What every gateway thread does: it builds the gateway, and passes mail and reports between it and the
// main thread. The core starts the thread with a `GatewayStart` as `workerData`.

import { parentPort, workerData } from 'node:worker_threads'
import { assert } from '../shared/assert.ts'
import type { LocalShard } from '../shared/bus/local-shard.ts'
import type { GatewayMail, GatewayStart, ThreadReport } from '../shared/bus/mail.ts'
import { useSmallBufferPool } from '../shared/bytes/buffer-pool.ts'
import type { Service, StartLinks } from './host/gateway.ts'
import { Gateway } from './host/gateway.ts'
import type { HttpService } from './host/http/http-requests.ts'

/** What the thread serves. */
export interface Served {
  readonly services?: readonly Service[]
  readonly http?: HttpService
  readonly links?: StartLinks
}

export function runGatewayThread(
  plan: (start: GatewayStart) => Served,
  start: GatewayStart = workerData,
  localShard?: LocalShard,
): void {
  assert(parentPort !== null, 'a gateway runs as a worker thread')
  useSmallBufferPool()
  const main = parentPort
  const post = (report: ThreadReport): void => {
    main.postMessage(report)
    // When the port is closed, nothing keeps the thread alive, so it ends.
    if (report.report === 'stopped') main.close()
  }
  const { http, links, services = [] } = plan(start)
  const gateway = new Gateway(start, services, post, { http, links, localShard })
  main.on('message', (mail: GatewayMail) => gateway.onMail(mail))
  // While the shards start there is time to load the code that the first client needs.
  if (start.name.startsWith('amqp')) for (const service of services) void service.load()
}
