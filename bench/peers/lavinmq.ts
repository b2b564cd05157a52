/** LavinMQ as the peer: `lavinmq` of the PATH, or the program that WARREN_BENCH_LAVINMQ names. */

import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { writeSelfSigned } from '../../core/cli/self-signed.ts'
import { freePort } from '../../test/support/free-port.ts'
import type { LoadMode } from '../load/options.ts'
import type { Broker } from './broker.ts'
import { launchBroker } from './broker.ts'

const lackedModes: readonly LoadMode[] = [
  'amqp10',
  'library-amqp10',
  'library-stomp',
  'library-stream',
  // It would connect to the usual port, where another broker may be.
  'link-local-shovel',
  'log',
  'stomp',
]

export function findLavinmq(env: NodeJS.ProcessEnv): string | undefined {
  const onPath = (env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, 'lavinmq'))
  return env['WARREN_BENCH_LAVINMQ'] ?? onPath.find(existsSync)
}

/** Starts it on the loopback with an empty data folder, and its defaults otherwise. */
export async function startLavinmq(command: string): Promise<Broker> {
  const folder = mkdtempSync(join(tmpdir(), 'warren-bench-lavinmq-'))
  const [port, managementPort, mqttPort] = [await freePort(), await freePort(), await freePort()]
  const tlsPort = await freePort()
  writeSelfSigned([], { dir: folder, days: '365' })
  const control = join(dirname(command), 'lavinmqctl')
  const socket = `--control-unix-path=${join(folder, 'control')}`
  return launchBroker({
    label: 'LavinMQ',
    command,
    args: [
      `--data-dir=${join(folder, 'data')}`,
      socket,
      '--log-level=error',
      '--bind=127.0.0.1',
      `--amqp-port=${port}`,
      `--amqps-port=${tlsPort}`,
      '--mqtts-port=-1',
      '--https-port=-1',
      `--cert=${join(folder, 'server.pem')}`,
      `--key=${join(folder, 'server.key')}`,
      `--http-port=${managementPort}`,
      `--mqtt-port=${mqttPort}`,
      `--metrics-http-port=${await freePort()}`,
    ],
    env: process.env,
    port,
    ports: { tlsPort, managementPort, mqttPort, webMqttPort: managementPort },
    // It would take the declaration of a quorum queue, and make an ordinary one.
    lacks: ({ mode = 'stream', queueType }) => lackedModes.includes(mode) || queueType === 'quorum',
    control: existsSync(control)
      ? { command: control, args: [socket], env: process.env }
      : undefined,
    readyTimeoutMs: 10_000,
    cleanUp: () => rmSync(folder, { recursive: true, force: true }),
  })
}
