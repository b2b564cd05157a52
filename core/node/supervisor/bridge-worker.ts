// Where the thread begins that represents a gateway in a process of its own. It starts that process and
// copies records between the process and the shards. It also passes on what the supervisor and the
// gateway tell each other, so to the supervisor this thread is the gateway.

import { parentPort, workerData } from 'node:worker_threads'
import { assert } from '../../../shared/assert.ts'
import { Arena } from '../../../shared/bus/arena.ts'
import { Bridge } from '../../../shared/bus/bridge.ts'
import { encodeBridgeStart } from '../../../shared/bus/bridge-wire.ts'
import type { GatewayMail, GatewayStart, ThreadReport } from '../../../shared/bus/mail.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { spawnGateway } from './gateway-process.ts'

assert(parentPort !== null, 'a bridge runs as a worker thread')
const main = parentPort
const start = workerData as GatewayStart
const { child, socket } = spawnGateway(start.settings as Config, process.env)
let stopped = false
const bridge = Bridge.forCore(socket, start, (meta) => {
  if (meta.meta !== 'report') return
  // The gateway reports that it has stopped, and then closes the socket. The supervisor is told only
  // after that (see onSocketClosed).
  if (meta.report.report === 'stopped') stopped = true
  else post(meta.report)
})

socket.on('data', (chunk: Buffer) => bridge.onBytes(chunk))
socket.on('error', () => {})
socket.on('close', () => onSocketClosed())
main.on('message', (mail: GatewayMail) => bridge.send({ meta: 'mail', mail }))
socket.write(
  encodeBridgeStart({
    gateway: start.gateway,
    name: start.name,
    protocols: start.protocols,
    shards: start.links.length,
    arenaBytes: new Arena(start.arena).usable() * start.arena.slabBytes,
    settings: start.settings,
  }),
)
bridge.start()

function post(report: ThreadReport): void {
  main.postMessage(report)
}

function onSocketClosed(): void {
  bridge.close()
  if (stopped) {
    post({ report: 'stopped' })
    main.close()
    return
  }
  child.kill('SIGKILL')
  if (child.exitCode !== null || child.signalCode !== null) onChildEnd()
  else child.once('exit', () => onChildEnd())
}

function onChildEnd(): void {
  const how = child.signalCode ?? `code ${child.exitCode}`
  post({ report: 'failed', text: `the process of gateway ${start.name} ended (${how})` })
  main.close()
}
