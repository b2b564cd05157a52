/** Other MQTT brokers: mosquitto where it is installed, and aedes, which npm installs for us. */

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { extname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../test/support/free-port.ts'
import { accepts } from './broker.ts'

export type MqttPeerName = 'mosquitto' | 'mosquitto with its defaults' | 'aedes'

/** A running broker. */
export type MqttPeer = { readonly port: number; stop(): void }

const READY_TIMEOUT_MS = 15_000
const mosquittoPaths = ['/usr/sbin/mosquitto', '/usr/local/sbin/mosquitto', '/usr/bin/mosquitto']

/** Starts it on a free port; undefined where it is not installed. */
export async function startMqttPeer(name: MqttPeerName): Promise<MqttPeer | undefined> {
  const port = await freePort()
  const folder = mkdtempSync(join(tmpdir(), 'warren-bench-'))
  const child =
    name === 'aedes'
      ? startAedes(port)
      : startMosquitto(folder, port, name === 'mosquitto' ? sameWindow : [])
  const stop = (): void => {
    child?.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  }
  if (child === undefined) {
    stop()
    return undefined
  }
  process.once('exit', stop)
  const deadline = performance.now() + READY_TIMEOUT_MS
  while (!(await accepts(port))) {
    if (performance.now() > deadline || child.exitCode !== null) {
      stop()
      throw new Error(`${name} did not start`)
    }
    await sleep(20)
  }
  return { port, stop }
}

/** A client may have as many unacknowledged messages as with a Warren that is set to 1000. */
const sameWindow = ['max_inflight_messages 1000', 'set_tcp_nodelay true'] as const

/** Mosquitto drops no message, and else has its defaults and the lines `more` of its configuration. */
function startMosquitto(
  folder: string,
  port: number,
  more: readonly string[],
): ChildProcess | undefined {
  const command = mosquittoPaths.find((path) => existsSync(path))
  if (command === undefined) return undefined
  const file = join(folder, 'mosquitto.conf')
  const lines = [
    `listener ${port} 127.0.0.1`,
    'allow_anonymous true',
    'persistence false',
    'log_dest none',
    'max_queued_messages 0',
    ...more,
  ]
  writeFileSync(file, `${lines.join('\n')}\n`)
  return spawn(command, ['-c', file], { stdio: 'ignore' })
}

function startAedes(port: number): ChildProcess {
  const main = fileURLToPath(new URL(`./aedes-server${extname(import.meta.url)}`, import.meta.url))
  return spawn(process.execPath, [main, String(port)], { stdio: 'ignore' })
}
