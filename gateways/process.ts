// The entry of a gateway in a process of its own. File descriptor 3 is one end of a socket pair. At
// the other end, a bridge in the core connects it to the shards. The process ends when that socket
// is closed.

import { Socket } from 'node:net'
import { Bridge } from '../shared/bus/bridge.ts'
import { createBridgedStart } from '../shared/bus/bridge-memory.ts'
import type { BridgeMeta, BridgeStart } from '../shared/bus/bridge-wire.ts'
import { decodeBridgeStart, silentNodeExitCode } from '../shared/bus/bridge-wire.ts'
import { Doorbell } from '../shared/bus/doorbell.ts'
import { IdleSlabs } from '../shared/bus/idle-slabs.ts'
import { criticalMemoryBit, NodeWord, severeDiskBit } from '../shared/bus/link.ts'
import type { GatewayMail, GatewayStart, ThreadReport } from '../shared/bus/mail.ts'
import { setWallOffset } from '../shared/bus/wall-clock.ts'
import { useSmallBufferPool } from '../shared/bytes/buffer-pool.ts'
import type { Config } from '../shared/config/schema.ts'
import { limitKeptMemory, pageDiscarder } from '../shared/system/allocator.ts'
import { limitHeapGrowth } from '../shared/system/garbage.ts'
import { Gateway } from './host/gateway.ts'
import { planServices } from './services.ts'

const bridgeDescriptor = 3
const readBytes = 256 * 1024
const idleLookMs = 1000
/** A client that only pauses for a few seconds, as for its garbage, should keep its connection. */
const fullArenaSecondsMax = 10

// Ctrl-C in a terminal reaches every process of the group. This one waits until the core tells it
// to stop or to reload.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1']) process.on(signal, () => {})

useSmallBufferPool()

/** Takes what was read, whose memory is used again for the next read. */
let onBytes: (chunk: Buffer) => void = () => {}
const buffer = Buffer.allocUnsafeSlow(readBytes)
const callback = (size: number): boolean => {
  // A heartbeat may wait behind a large message.
  heartbeatTimer?.refresh()
  onBytes(buffer.subarray(0, size))
  return true
}
const options = {
  fd: bridgeDescriptor,
  readable: true,
  writable: true,
  onread: { buffer, callback },
}
const socket = new Socket(options)
socket.on('error', () => {})
socket.on('close', () => process.exit(0))
let heartbeatTimer: NodeJS.Timeout | undefined

void run()

async function run(): Promise<void> {
  const { start, rest } = await readStart()
  const local = createBridgedStart(start)
  limitKeptMemory(start.arenaBytes, process.env)
  const services = planServices(local.protocols, local.settings as Config)
  const mailbox: GatewayMail[] = []
  let gateway: Gateway | undefined
  if (start.wallOffset !== undefined) setWallOffset(start.wallOffset)
  const onMeta = (meta: BridgeMeta): void => {
    if (meta.meta === 'alarms') setAlarms(local, meta)
    else if (meta.meta === 'heartbeat') {
      // These are no answers to heartbeats, since the socket is not read while the rings are full.
      if (heartbeatTimer === undefined) setInterval(() => bridge.send({ meta: 'alive' }), meta.ms)
      expectHeartbeat(meta.ms)
      setWallOffset(meta.wallOffset)
    } else if (meta.meta === 'mail') {
      if (gateway === undefined) mailbox.push(meta.mail)
      else gateway.onMail(meta.mail)
    }
  }
  const bell = new Doorbell(local.bell)
  const bridge = Bridge.forGateway(socket, local, onMeta, (stalled) => {
    gateway?.loop.port.pausePublishes(stalled)
    if (!stalled) bell.ring()
  })
  const report = (said: ThreadReport): void => {
    bridge.send({ meta: 'report', report: said })
    // The last records of the sessions are still in the rings. They have to go out before the
    // socket is closed.
    if (said.report !== 'stopped') return
    bridge.turn()
    socket.end()
  }
  onBytes = (chunk) => {
    bridge.onBytes(chunk)
    // The signals between the threads would lead to the same, but each of them one round of the
    // event loop later. Windows are small, so deliveries that wait for such rounds would cost
    // throughput.
    gateway?.loop.begin()
    gateway?.loop.end()
    bridge.turn()
  }
  socket.resume()
  bridge.onBytes(rest)
  bridge.start()
  bridge.send({ meta: 'keepsEntries' })
  gateway = new Gateway(local, services, report)
  for (const mail of mailbox) gateway.onMail(mail)
  watchArena(gateway)
  limitHeapGrowth()
  const idleSlabs = new IdleSlabs(gateway.loop.port.arena, pageDiscarder())
  setInterval(() => idleSlabs.look(performance.now(), false), idleLookMs)
}

/**
 * Here consumers get copies of messages, which no alarm counts. If those that nobody takes fill the arena, the socket
 * is not read any more, and all clients of the process hang.
 */
function watchArena(gateway: Gateway): void {
  const { arena } = gateway.loop.port
  let [bytesRead, seconds] = [0, 0]
  setInterval(() => {
    const isStuck = arena.left() <= 0 && socket.isPaused() && socket.bytesRead === bytesRead
    bytesRead = socket.bytesRead
    seconds = isStuck ? seconds + 1 : 0
    if (seconds >= fullArenaSecondsMax) gateway.closeStalledConsumers()
  }, 1000)
}

/** Reads the first message from the core, then pauses the socket. */
function readStart(): Promise<{ readonly start: BridgeStart; readonly rest: Buffer }> {
  return new Promise((done) => {
    let bytes: Buffer = Buffer.alloc(0)
    onBytes = (chunk) => {
      bytes = Buffer.concat([bytes, chunk])
      const found = decodeBridgeStart(bytes)
      if (found === undefined) return
      socket.pause()
      done(found)
    }
  })
}

/** If the node hangs, as on a stalled disk, its clients have to be disconnected in order to try another node. */
function expectHeartbeat(ms: number): void {
  clearTimeout(heartbeatTimer)
  heartbeatTimer = setTimeout(() => socket.isPaused() || process.exit(silentNodeExitCode), ms)
}

function setAlarms(local: GatewayStart, meta: Extract<BridgeMeta, { meta: 'alarms' }>): void {
  const words = new Int32Array(local.nodeWords)
  Atomics.store(words, NodeWord.alarms, meta.alarms)
  Atomics.store(words, NodeWord.criticalMemory, Number((meta.alarms & criticalMemoryBit) !== 0))
  Atomics.store(words, NodeWord.severeDisk, Number((meta.alarms & severeDiskBit) !== 0))
  new Doorbell(local.bell).ring()
}
