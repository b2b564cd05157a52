// A node in one thread for the fuzzer: the real sessions, bus, shard, log and stream reader. Only sockets
// and the clock are replaced, and files are not synced. So a crash anywhere is an exception of the caller.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MessageChannel } from 'node:worker_threads'
import { MemoryMetadata } from '../../core/embedded/storage/memory-metadata.ts'
import { registrySettings } from '../../core/registry/provision.ts'
import { Shard } from '../../core/shard/shard.ts'
import type { Disk } from '../../core/store/files/disk.ts'
import { nodeDisk } from '../../core/store/files/disk.ts'
import { asideFolder, segmentFolder, walFolder } from '../../core/store/files/layout.ts'
import { DurableMark } from '../../core/store/format/durable-mark.ts'
import { ShardStore } from '../../core/store/shard-store.ts'
import { StreamReaders } from '../../core/store/streams/stream-readers.ts'
import { StreamWriters } from '../../core/store/streams/stream-writers.ts'
import { LogBackground } from '../../core/store/wal/log-background.ts'
import { LogThread } from '../../core/store/wal/log-thread.ts'
import { WalFiles } from '../../core/store/wal/wal-files.ts'
import { shardStarts } from '../../core/supervisor/shard-starts.ts'
import type { RegistryOp } from '../../core/topology/registry-op.ts'
import { BlockPool } from '../../gateways/host/block-pool.ts'
import { BusyPoll } from '../../gateways/host/busy-poll.ts'
import type { Connection, ConnectionOwner } from '../../gateways/host/connection.ts'
import { lingerMs } from '../../gateways/host/connection.ts'
import type { BackgroundWork, GatewayHost } from '../../gateways/host/protocol.ts'
import { logFiles } from '../../gateways/host/stream-files.ts'
import { TurnLoop } from '../../gateways/host/turn-loop.ts'
import { Arena, createArena, spareSlabs } from '../../shared/bus/arena.ts'
import { createDoorbell, Doorbell } from '../../shared/bus/doorbell.ts'
import { GatewayPort } from '../../shared/bus/gateway-port.ts'
import { Lane } from '../../shared/bus/lane.ts'
import { createLink, createNodeWords } from '../../shared/bus/link.ts'
import type { ShardStart } from '../../shared/bus/mail.ts'
import { RingReader, RingWriter } from '../../shared/bus/ring.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { Log } from '../../shared/log.ts'
import { createLog } from '../../shared/log.ts'
import type { LogFiles } from '../../shared/stream/log-cursor.ts'
import { Random } from '../sim/random.ts'
import { password, user } from './input.ts'

const arenaBytes = 128 * 1024 * 1024
const epoch = 1_700_000_000_000
const roundsMax = 5000

export class FuzzNode implements ConnectionOwner {
  readonly busyPoll: BusyPoll = new BusyPoll(performance, 0, () => {})
  readonly stormGate: ConnectionOwner['stormGate'] = { onInteractive: () => {} }
  readonly loop: TurnLoop
  readonly pool: BlockPool = new BlockPool()
  /** What sessions have logged as warnings and errors since the last `reset`. */
  readonly complaints: string[] = []
  /** The exceptions that have cost a connection. */
  readonly faults: string[] = []
  readonly log: Log = createLog((level, msg, fields) => {
    if (fields?.['code'] === 'internal_error') this.faults.push(String(fields['reason']))
    if (level === 'warn' || level === 'error')
      this.complaints.push(`${msg} ${JSON.stringify(fields)}`)
  })
  readonly settings: Config
  readonly files: LogFiles = logFiles
  readonly host: GatewayHost
  readonly connections: Set<Connection> = new Set()
  /** What protocols do for clients that are gone. */
  readonly background: BackgroundWork[] = []
  private now = 1000
  private readonly timers = new Set<{ readonly at: number; call(): void }>()
  private readonly root = mkdtempSync(join(tmpdir(), 'warren-fuzz-'))
  private readonly folder = join(this.root, 'shard')
  private readonly openFiles = new Set<number>()
  private readonly disk = unsyncedDisk(this.openFiles)
  private readonly shard: Shard
  private readonly logThread: LogThread
  private readonly readers: StreamReaders

  constructor(config: Config) {
    const arena = createArena(arenaBytes)
    const nodeWords = createNodeWords()
    const facts = { salt: 1, stoppedCleanly: true }
    const { port1 } = new MessageChannel()
    port1.close()
    const start = shardStarts(config, arena, nodeWords, port1, facts, arenaBytes)[0] as ShardStart
    this.settings = config
    this.shard = this.createShard(start)
    this.logThread = this.createLogThread(start)
    this.readers = createReaders(start, this.disk)
    const bell = createDoorbell()
    const link = createLink(1, new Arena(arena).slabCount)
    const memory = { arena, nodeWords, bell, shardBells: start.bells, links: [link] }
    const port = new GatewayPort({
      ...memory,
      gateway: 1,
      name: 'fuzz',
      protocols: [],
      settings: config,
    })
    const callAt = (at: number, call: () => void): void => void this.timers.add({ at, call })
    const time = { now: () => this.now, wall: () => epoch + this.now, callAt }
    this.loop = new TurnLoop(port, time)
    this.host = {
      ...time,
      port,
      log: this.log,
      settings: config,
      stopped: new AbortController().signal,
      paceLogin: (step: () => void) => step(),
      flushSoon: () => {},
    }
    this.shard.addGateway(link, bell, 'fuzz')
    this.shard.requests.recover(() => {})
    this.command({ op: 'addUser', name: user, password, tags: [] })
    this.addVhost()
  }

  onGone(connection: Connection): void {
    this.connections.delete(connection)
  }

  /** Gives turns to all parts until none has anything to do. */
  settle(): void {
    const { port } = this.loop
    for (let round = 0; round < roundsMax; round++) {
      let isBusy = this.shard.turn(this.now, epoch + this.now)
      if (this.logThread.turn() === 'busy') isBusy = true
      if (this.readers.turn() === 'busy') isBusy = true
      const written = port.written()
      this.loop.retryWaiting()
      if (!isBusy && port.written() === written) return
    }
    throw new Error('the node never comes to rest')
  }

  pass(ms: number): void {
    this.now += ms
    for (const timer of [...this.timers])
      if (timer.at <= this.now && this.timers.delete(timer)) timer.call()
    this.loop.begin()
    for (const connection of this.connections) connection.onTick(this.now, 500)
    for (const work of this.background) if (work.deadline() <= this.now) work.onDeadline(this.now)
    this.loop.end()
    this.settle()
  }

  /** Closes all connections and deletes all that they have declared. Throws if anything stays behind. */
  reset(): void {
    for (const connection of this.connections) connection.onClose()
    this.settle()
    this.command({ op: 'deleteVhost', name: '/' })
    this.pass(lingerMs)
    this.shard.sweep()
    const { messages, queues } = this.shard.state
    const { connections, channels, consumers } = this.loop.port
    const left = {
      messages: messages.count,
      queues: queues.loaded.size,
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
    this.command({ op: 'addVhost', name: '/' })
    const all = { configure: '.*', write: '.*', read: '.*' }
    this.command({ op: 'setPermissions', user, vhost: '/', ...all })
  }

  private command(op: RegistryOp): void {
    let isDone = false
    this.shard.requests.runOnRegistry(op, ({ error }) => {
      isDone = error === undefined
    })
    this.settle()
    if (!isDone) throw new Error(`the node does not carry out ${op.op}`)
  }

  private createShard({ arena, log, memoryBudget, rates }: ShardStart): Shard {
    const random = new Random(1)
    const randomBytes = (size: number) => new Uint8Array(size).map(() => random.next())
    const storage = new ShardStore({
      ...log,
      disk: this.disk,
      folder: this.folder,
      generationBytes: 4 * 1024 * 1024,
      stoppedCleanly: true,
      memoryBudget,
      queueMemoryBudget: 1024,
      shardBell: createDoorbell(),
      onReaderNeeded: () => {},
      onReport: (...[level, text]) => {
        if (level === 'error') throw new Error(text)
      },
    })
    return new Shard({
      shard: 0,
      shards: 1,
      arena,
      rates,
      storage,
      loginRules: this.settings,
      audit: (entry) => JSON.stringify(entry),
      metadata: new MemoryMetadata(),
      registry: registrySettings(this.settings, randomBytes),
      random: () => random.next(),
    })
  }

  private createLogThread({ arena: memory, log }: ShardStart): LogThread {
    const { disk, folder } = this
    const wal = walFolder(folder)
    const common = { arena: new Arena(memory), disk, salt: log.salt }
    return new LogThread({
      ...common,
      ring: new RingReader(log.ring),
      durable: new DurableMark(log.durable),
      shardBell: new Doorbell(createDoorbell()),
      settleWaitMs: 0,
      retireWaitMs: 0,
      background: new LogBackground({
        ...common,
        requests: new RingReader(log.requests),
        replies: new RingWriter(log.replies),
        folders: { wal, segments: segmentFolder(folder), aside: asideFolder(folder) },
        onDamage,
      }),
      streams: new StreamWriters({
        ...common,
        folder,
        replies: new RingWriter(log.streams.replies),
        clock: () => epoch + this.now,
      }),
      openWal: (place) => new WalFiles(disk, wal, log.salt, { ...place, oldFiles: [], spares: [] }),
      onTrouble: (cause) => {
        throw cause
      },
      onRelief: () => {},
    })
  }
}

function createReaders({ arena, log }: ShardStart, disk: Disk): StreamReaders {
  return new StreamReaders({
    in: new RingReader(log.streams.toReader),
    out: new Lane(new RingWriter(log.streams.fromReader), new Doorbell(createDoorbell())),
    arena: new Arena(arena),
    slabOwner: 2 ** 31 - 1,
    spareSlabs,
    messageBytesMax: 16 * 1024 * 1024,
    disk,
    onDamage,
    onPacked: () => {},
  })
}

function onDamage(): never {
  throw new Error('the node cannot read what it has written')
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
