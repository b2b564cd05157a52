/** GET requests to the HTTP API and for the metrics of Prometheus, sent by autocannon. */

import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import autocannon from 'autocannon'
import { openConnection } from './connection.ts'
import type { LoadOptions } from './options.ts'
import type { LoadResult } from './result.ts'
import { roundsBetween, usageNow } from './result.ts'
import { declareTopology, deleteTopology, planTopology } from './topology.ts'

const CLOSE_TIMEOUT_MS = 5000
/** How often autocannon looks whether it has been stopped. */
const STOP_INTERVAL_MS = 50

type Tally = { answers: number; failure: Error | undefined }

/**
 * Each connection asks again as soon as it has its answer. The queues of `options` exist all the while.
 * Any answer but a 2xx fails the run.
 */
export async function runHttp(options: LoadOptions): Promise<LoadResult> {
  const startedAt = performance.now()
  const control = await openConnection(options)
  await control.openChannel(1)
  const topology = planTopology(options)
  await declareTopology(control, options, topology)
  const tally: Tally = { answers: 0, failure: undefined }
  const clients = options.path.split(',').map((path) => startAsking(path, options, tally))
  await Promise.all(clients.map(firstOutcome))
  const setupSeconds = (performance.now() - startedAt) / 1000
  await sleep(options.warmup * 1000)
  const before = { usage: usageNow(), rounds: tally.answers }
  await sleep(options.seconds * 1000)
  const after = { usage: usageNow(), rounds: tally.answers }
  const failure =
    tally.failure ??
    (after.rounds > before.rounds
      ? undefined
      : new Error(`GET ${options.path}: no answer within ${options.seconds} s`))
  await Promise.all(clients.map(stopAsking))
  await deleteTopology(control, topology)
  await control.close(CLOSE_TIMEOUT_MS)
  if (failure !== undefined) throw failure
  return roundsBetween(options.mode, before, after, setupSeconds)
}

function startAsking(path: string, options: LoadOptions, tally: Tally): autocannon.Instance {
  const port = path.startsWith('/metrics') ? options.prometheusPort : options.managementPort
  const login = Buffer.from(`${options.user}:${options.password}`).toString('base64')
  const client = autocannon(
    {
      url: `http://${options.host}:${port}${path}`,
      connections: options.concurrency,
      headers: { authorization: `Basic ${login}` },
      // It is stopped long before.
      duration: 2 * (options.warmup + options.seconds) + 60,
      sampleInt: STOP_INTERVAL_MS,
    },
    () => {},
  )
  client.on('response', (_client, status) => {
    tally.answers++
    if (status < 200 || status > 299)
      tally.failure ??= new Error(`GET ${path} was answered with ${status}`)
  })
  client.on('reqError', (error) => {
    tally.failure ??= new Error(`GET ${path} failed: ${error.message}`)
  })
  return client
}

/** The first answer can take longer than a short run, since a broker prepares much for it. */
async function firstOutcome(client: autocannon.Instance): Promise<void> {
  await Promise.race([once(client, 'response'), once(client, 'reqError')])
}

async function stopAsking(client: autocannon.Instance): Promise<void> {
  const done = once(client, 'done')
  client.stop()
  await done
}
