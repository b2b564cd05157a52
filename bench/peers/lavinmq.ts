/** LavinMQ as the peer: `lavinmq` of the PATH, or the program that WARREN_BENCH_LAVINMQ names. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '../../test/support/free-port.ts'
import type { Broker } from './broker.ts'
import { launchBroker } from './broker.ts'

/** Starts it on the loopback with an empty data folder, and its defaults otherwise. */
export async function startLavinmq(): Promise<Broker> {
  const folder = mkdtempSync(join(tmpdir(), 'warren-bench-lavinmq-'))
  const [port, managementPort] = [await freePort(), await freePort()]
  return launchBroker({
    label: 'LavinMQ',
    command: process.env['WARREN_BENCH_LAVINMQ'] ?? 'lavinmq',
    args: [
      `--data-dir=${folder}`,
      `--control-unix-path=${join(folder, 'control')}`,
      '--log-level=error',
      '--bind=127.0.0.1',
      `--amqp-port=${port}`,
      `--http-port=${managementPort}`,
      `--mqtt-port=${await freePort()}`,
      `--metrics-http-port=${await freePort()}`,
    ],
    env: process.env,
    port,
    ports: { managementPort },
    readyTimeoutMs: 10_000,
    cleanUp: () => rmSync(folder, { recursive: true, force: true }),
  })
}
