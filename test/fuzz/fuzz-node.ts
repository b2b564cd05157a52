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
import { shardStarts } from '../../core/supervisor/shard-starts.ts'
import type { RegistryOp } from '../../core/topology/registry-op.ts'
import { lingerMs } from '../../gateways/host/connection.ts'
import { Arena, createArena } from '../../shared/bus/arena.ts'
import { createDoorbell } from '../../shared/bus/doorbell.ts'
import { createLink, createNodeWords } from '../../shared/bus/link.ts'
import type { ShardStart } from '../../shared/bus/mail.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { Log } from '../../shared/log.ts'
import { createLog } from '../../shared/log.ts'
import { Random } from '../sim/random.ts'
import { SteppedGateway } from '../support/stepped-gateway.ts'
import { SteppedStorage } from '../support/stepped-storage.ts'
import { password, user } from './input.ts'

const arenaBytes = 128 * 1024 * 1024
const epoch = 1_700_000_000_000
const roundsMax = 5000

export class FuzzNode {
  readonly gateway: SteppedGateway
  /** What sessions have logged as warnings and errors since the last `reset`. */
  readonly complaints: string[] = []
  /** The exceptions that have cost a connection. */
  readonly faults: string[] = []
  private readonly log: Log = createLog((level, msg, fields) => {
    if (fields?.['code'] === 'internal_error') this.faults.push(String(fields['reason']))
    if (level === 'warn' || level === 'error')
      this.complaints.push(`${msg} ${JSON.stringify(fields)}`)
  })
  private now = 1000
  private readonly root = mkdtempSync(join(tmpdir(), 'warren-fuzz-'))
  private readonly openFiles = new Set<number>()
  private readonly disk = unsyncedDisk(this.openFiles)
  private readonly shard: Shard
  private readonly storage: SteppedStorage

  constructor(config: Config) {
    const arena = createArena(arenaBytes)
    const nodeWords = createNodeWords()
    const facts = { salt: 1, stoppedCleanly: true }
    const { port1 } = new MessageChannel()
    port1.close()
    const start = shardStarts(config, arena, nodeWords, port1, facts, arenaBytes)[0] as ShardStart
    const clock = { now: () => this.now, wall: () => epoch + this.now }
    this.storage = new SteppedStorage(start, {
      disk: this.disk,
      folder: join(this.root, 'shard'),
      queueMemoryBudget: 1024,
      wall: clock.wall,
    })
    this.shard = this.createShard(start, config)
    const bell = createDoorbell()
    const link = createLink(1, new Arena(arena).slabCount)
    const memory = { arena, nodeWords, bell, shardBells: start.bells, links: [link] }
    const about = { gateway: 1, name: 'fuzz', protocols: [], settings: config }
    this.gateway = new SteppedGateway({ ...memory, ...about }, clock, this.log)
    this.shard.addGateway(link, bell, 'fuzz')
    this.shard.requests.recover(() => {})
    this.command({ op: 'addUser', name: user, password, tags: [] })
    this.addVhost()
  }

  /** Gives turns to all parts until none has anything to do. */
  settle(): void {
    const { port } = this.gateway.loop
    for (let round = 0; round < roundsMax; round++) {
      let isBusy = this.shard.turn(this.now, epoch + this.now)
      if (this.storage.log.turn() === 'busy') isBusy = true
      if (this.storage.readers.turn() === 'busy') isBusy = true
      const written = port.written()
      this.gateway.loop.retryWaiting()
      if (!isBusy && port.written() === written) return
    }
    throw new Error('the node never comes to rest')
  }

  pass(ms: number): void {
    this.now += ms
    this.gateway.tick()
    this.settle()
  }

  /** Closes all connections and deletes all that they have declared. Throws if anything stays behind. */
  reset(): void {
    for (const connection of this.gateway.connections) connection.onClose()
    this.settle()
    this.command({ op: 'deleteVhost', name: '/' })
    this.pass(lingerMs)
    this.shard.sweep()
    const { messages, queues } = this.shard.state
    const { connections, channels, consumers } = this.gateway.loop.port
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

  private createShard({ arena, rates }: ShardStart, config: Config): Shard {
    const random = new Random(1)
    const randomBytes = (size: number) => new Uint8Array(size).map(() => random.next())
    return new Shard({
      shard: 0,
      shards: 1,
      arena,
      rates,
      storage: this.storage.store,
      loginRules: config,
      audit: (entry) => JSON.stringify(entry),
      metadata: new MemoryMetadata(),
      registry: registrySettings(config, randomBytes),
      random: () => random.next(),
    })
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
