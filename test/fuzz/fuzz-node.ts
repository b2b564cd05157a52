// A node in one thread for the fuzzer: the real sessions, bus, shards, logs and stream readers. Only sockets
// and the clock are replaced, and files are not synced. So a crash anywhere is an exception of the caller.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MessageChannel } from 'node:worker_threads'
import { MemoryMetadata } from '../../core/embedded/storage/memory-metadata.ts'
import type { RegistryOp } from '../../core/model/topology/registry-op.ts'
import { shardStarts } from '../../core/node/supervisor/shard-starts.ts'
import { registrySettings } from '../../core/shard/registry/provision.ts'
import { Shard } from '../../core/shard/shard.ts'
import type { Disk } from '../../core/store/files/disk.ts'
import { nodeDisk } from '../../core/store/files/disk.ts'
import { answerQuestions } from '../../gateways/host/client-lists.ts'
import { lingerMs } from '../../gateways/host/connection.ts'
import { Arena, createArena } from '../../shared/bus/arena.ts'
import type { OperatorCommand } from '../../shared/bus/commands.ts'
import { createDoorbell } from '../../shared/bus/doorbell.ts'
import { createLink, createNodeWords } from '../../shared/bus/link.ts'
import type { ShardStart } from '../../shared/bus/mail.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { Log } from '../../shared/log.ts'
import { createLog } from '../../shared/log.ts'
import { Random } from '../sim/random.ts'
import { SteppedGateway } from '../support/stepped-gateway.ts'
import { SteppedStorage } from '../support/stepped-storage.ts'
import type { FuzzSocket } from './fuzz-socket.ts'
import { fullSocketsBit, interactiveBit, password, user } from './input.ts'

const arenaBytes = 128 * 1024 * 1024
const epoch = 1_700_000_000_000
const roundsMax = 5000

export class FuzzNode {
  readonly gateway: SteppedGateway
  /** What sessions have logged as warnings and errors since the last `reset`. */
  readonly complaints: string[] = []
  /** The exceptions that have cost a connection, and false alarms. */
  readonly faults: string[] = []
  readonly sockets: Set<FuzzSocket> = new Set()
  /** A bit for each thread that gets no turns: three for each shard with its log and reader, then the gateway, and then its deferred steps. */
  private stalled = 0
  private readonly log: Log = createLog((level, msg, fields) => {
    if (fields?.['code'] === 'internal_error') this.faults.push(String(fields['reason']))
    // No file of the fuzzer fails, so this would be a false alarm.
    if (fields?.['code'] === 'disk_read_failed') this.faults.push(msg)
    if (level === 'warn' || level === 'error')
      this.complaints.push(`${msg} ${JSON.stringify(fields)}`)
  })
  private now = 1000
  private unanswered = 0
  private readonly root = mkdtempSync(join(tmpdir(), 'warren-fuzz-'))
  private readonly openFiles = new Set<number>()
  private readonly disk = unsyncedDisk(this.openFiles)
  private readonly shards: readonly Shard[]
  private readonly registry: Shard
  /** Each gives a thread a turn, and says whether it had work. */
  private readonly threads: (() => boolean)[] = []

  constructor(config: Config) {
    const arena = createArena(arenaBytes)
    const nodeWords = createNodeWords()
    const facts = { salt: 1, stoppedCleanly: true }
    const { port1 } = new MessageChannel()
    port1.close()
    const starts = shardStarts(config, arena, nodeWords, port1, facts, arenaBytes)
    const clock = { now: () => this.now, wall: () => epoch + this.now }
    this.shards = starts.map((start) => this.startShard(start, config))
    this.registry = this.shards[0] as Shard
    const bell = createDoorbell()
    const links = this.shards.map((shard) => {
      const link = createLink(1, new Arena(arena).slabCount)
      shard.addGateway(link, bell, 'fuzz')
      return link
    })
    const memory = { arena, nodeWords, bell, shardBells: starts[0]?.bells ?? [], links }
    const about = { gateway: 1, name: 'fuzz', protocols: [], settings: config }
    this.gateway = new SteppedGateway({ ...memory, ...about }, clock, this.log)
    this.threads.push(
      () => this.gatewayTurn(),
      () => this.gateway.runDeferred(),
      () => this.flushSockets(),
    )
    this.registry.requests.recover(() => {})
    this.settle()
    answerQuestions(this.gateway.loop.port)
    this.addVhost()
  }

  /** Takes the bits of `stalled`, and those of input.ts. */
  stall(bits: number): void {
    this.stalled = bits
    this.gateway.hasInteractiveClient = (bits & interactiveBit) !== 0
    this.flushSockets()
  }

  /** Gives turns to all parts until none has anything to do. */
  settle(): void {
    for (let round = 0; round < roundsMax; round++) {
      const wereBusy = this.threads.map((turn, i) => (this.stalled & (1 << i)) === 0 && turn())
      if (!wereBusy.includes(true)) return
    }
    throw new Error('the node never comes to rest')
  }

  pass(ms: number): void {
    this.now += ms
    this.gateway.tick()
    this.settle()
  }

  /** Gives a command without waiting for it. It may be refused, but has to be answered. */
  begin(command: OperatorCommand, onAnswer?: (answer: object) => void): void {
    this.unanswered++
    this.registry.requests.command(command, (answer) => {
      this.unanswered--
      onAnswer?.(answer)
    })
  }

  queueNames(): string[] {
    return [...(this.registry.state.topology.vhosts.get('/')?.queues.keys() ?? [])]
  }

  /** Closes all connections and deletes all that they have declared. Throws if anything stays behind. */
  reset(): void {
    this.sockets.clear()
    this.stall(0)
    for (const connection of this.gateway.connections) connection.onClose()
    this.settle()
    if (this.registry.state.topology.vhosts.has('/')) this.command({ op: 'deleteVhost', name: '/' })
    this.pass(lingerMs)
    for (const shard of this.shards) shard.sweep()
    const most = (count: (shard: Shard) => number): number => Math.max(...this.shards.map(count))
    const { connections, channels, consumers } = this.gateway.loop.port
    const left = {
      'unanswered requests': [...this.gateway.loop.port['requests'].values()].length,
      'unanswered commands': this.unanswered,
      messages: most(({ state }) => state.messages.count),
      queues: most(({ state }) => state.queues.loaded.size),
      'connections on shards': most(({ state }) => state.openCounts.userConnections.of(user)),
      connections: [...connections.values()].length,
      channels: [...channels.values()].length,
      consumers: [...consumers.values()].length,
    }
    for (const [what, count] of Object.entries(left)) {
      if (count > 0) throw new Error(`${what} are left after all clients have gone`)
    }
    this.complaints.length = 0
    this.addVhost()
  }

  close(): void {
    for (const fd of this.openFiles) this.disk.close(fd)
    rmSync(this.root, { recursive: true, force: true })
  }

  private addVhost(): void {
    this.command({ op: 'addUser', name: user, password, tags: [] })
    this.command({ op: 'addVhost', name: '/' })
    const all = { configure: '.*', write: '.*', read: '.*' }
    this.command({ op: 'setPermissions', user, vhost: '/', ...all })
  }

  private command(op: RegistryOp): void {
    let isDone = false
    this.registry.requests.runOnRegistry(op, ({ error }) => {
      isDone = error === undefined
    })
    this.settle()
    if (!isDone) throw new Error(`the node does not carry out ${op.op}`)
  }

  private flushSockets(): boolean {
    const areFull = (this.stalled & fullSocketsBit) !== 0
    return [...this.sockets].map((socket) => socket.flush(areFull)).includes(true)
  }

  private gatewayTurn(): boolean {
    const { loop } = this.gateway
    const written = loop.port.written()
    loop.retryWaiting()
    return loop.port.written() !== written
  }

  private startShard(start: ShardStart, config: Config): Shard {
    const { arena, rates, shards } = start
    const { log, readers, store } = new SteppedStorage(start, {
      disk: this.disk,
      folder: join(this.root, `shard-${start.shard}`),
      queueMemoryBudget: 1024,
      wall: () => epoch + this.now,
    })
    const random = new Random(1 + start.shard)
    const randomBytes = (size: number) => new Uint8Array(size).map(() => random.next())
    const shard = new Shard({
      shard: start.shard,
      shards,
      arena,
      rates,
      storage: store,
      loginRules: config,
      audit: (entry) => JSON.stringify(entry),
      metadata: new MemoryMetadata(),
      registry: registrySettings(config, randomBytes),
      random: () => random.next(),
    })
    for (const [peer, toPeer] of start.toShards.entries())
      if (toPeer)
        shard.addPeer(peer, toPeer, start.fromShards[peer] as SharedArrayBuffer, createDoorbell())
    this.threads.push(
      () => shard.turn(this.now, epoch + this.now),
      () => log.turn() === 'busy',
      () => readers.turn() === 'busy',
    )
    return shard
  }
}

/** Keeps the descriptors in `open`, since a node that has crashed does not close its files. */
function unsyncedDisk(open: Set<number>): Disk {
  return {
    ...nodeDisk,
    open: (path, create) => {
      const fd = nodeDisk.open(path, create)
      open.add(fd)
      return fd
    },
    close: (fd) => {
      open.delete(fd)
      nodeDisk.close(fd)
    },
    sync: () => {},
    syncFolder: () => {},
  }
}
