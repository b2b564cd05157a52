/** Warren itself: the one that was built beside this file, or one from another checkout. */

import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { extname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { writeSelfSigned } from '../../core/cli/self-signed.ts'
import { serviceListeners } from '../../shared/config/services.ts'
import { freePort } from '../../test/support/free-port.ts'
import type { Broker } from './broker.ts'
import { launchBroker } from './broker.ts'

const READY_TIMEOUT_MS = 20_000

/** `core/main` beside this file, in whatever form this file has. */
export const ownMain: string = fileURLToPath(
  new URL(`../../core/main${extname(import.meta.url)}`, import.meta.url),
)

/** The program of the Warren that was built in `folder`, the root of a checkout. */
export function mainOfBuild(folder: string): string {
  const main = resolve(folder, 'dist/core/main.js')
  if (!existsSync(main))
    throw new Error(`no Warren has been built in ${folder}: ${main} is missing`)
  return main
}

/** The program `node` that runs `main`. Another build can have its own, so that versions of Node.js can be compared. */
export function nodeFor(main: string): string {
  return (main !== ownMain && process.env['WARREN_BENCH_OTHER_NODE']) || process.execPath
}

/**
 * Starts Warren on free ports of the loopback with its defaults and `args`; with `http`, also its HTTP API
 * and TLS. With `tls`, loads reach it over TLS.
 */
export async function startWarren(
  label: string,
  args: readonly string[],
  main: string = ownMain,
  http = false,
  tls = false,
): Promise<Broker> {
  const port = await freePort()
  const folder = mkdtempSync(join(tmpdir(), 'warren-bench-'))
  const [stompPort, webStompPort] = [await freePort(), await freePort()]
  const streamPort = await freePort()
  const [mqttPort, webMqttPort] = [await freePort(), await freePort()]
  const httpPorts = http
    ? { managementPort: await freePort(), prometheusPort: await freePort() }
    : undefined
  const tlsPort = tls || http ? await freePort() : 0
  const listeners = [
    ...(tlsPort ? tlsSettings(tlsPort, folder) : []),
    `listeners.tcp.default=127.0.0.1:${port}`,
    `stomp.listeners.tcp.default=127.0.0.1:${stompPort}`,
    `web_stomp.tcp.default=127.0.0.1:${webStompPort}`,
    `stream.listeners.tcp.default=127.0.0.1:${streamPort}`,
    `mqtt.listeners.tcp.default=127.0.0.1:${mqttPort}`,
    `web_mqtt.tcp.default=127.0.0.1:${webMqttPort}`,
    ...(httpPorts === undefined
      ? []
      : [
          `management.tcp.default=127.0.0.1:${httpPorts.managementPort}`,
          `prometheus.tcp.default=127.0.0.1:${httpPorts.prometheusPort}`,
        ]),
  ].flatMap((listener) => ['--set', listener])
  return launchBroker({
    label,
    command: nodeFor(main),
    args: [main, 'start', '--data-dir', join(folder, 'data'), ...listeners, ...args],
    // The files in /etc/rabbitmq are those of the RabbitMQ that it is compared with.
    env: { ...amqpOnly(), ...process.env, SYS_PREFIX: folder },
    port,
    ports: {
      ...(tlsPort ? { tls, tlsPort } : {}),
      stompPort,
      webStompPort,
      streamPort,
      mqttPort,
      webMqttPort,
      ...httpPorts,
    },
    control: httpPorts && {
      command: nodeFor(main),
      args: [
        main,
        '--host=127.0.0.1',
        `--port=${httpPorts.managementPort}`,
        '--user=guest',
        '--password=guest',
      ],
      env: process.env,
    },
    readyTimeoutMs: READY_TIMEOUT_MS,
    cleanUp: () => rmSync(folder, { recursive: true, force: true }),
  })
}

function tlsSettings(port: number, dir: string): string[] {
  writeSelfSigned([], { dir, days: '365' })
  return [
    `listeners.ssl.default=127.0.0.1:${port}`,
    `ssl_options.certfile=${join(dir, 'server.pem')}`,
    `ssl_options.keyfile=${join(dir, 'server.key')}`,
  ]
}

// Other protocols are served where a scenario says so: their usual ports may be taken.
function amqpOnly(): Record<string, string> {
  const off: Record<string, string> = {}
  for (const { key } of Object.values(serviceListeners).flat())
    if (key !== 'listeners.tcp') off[`WARREN_${key.toUpperCase().replaceAll('.', '_')}`] = 'none'
  return off
}
