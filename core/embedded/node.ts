// A node on the thread of a test: one real shard and real gateways, with the usual rings between them. Only its
// storage and its clock are different. A reset throws the node away and builds another, so nothing can be left.

import { randomBytes, randomInt } from 'node:crypto'
import { hostname, totalmem } from 'node:os'
import { assert } from '../../shared/assert.ts'
import type { CommandAnswer, CommandName, CommandOf } from '../../shared/bus/commands.ts'
import { createDoorbell, Doorbell } from '../../shared/bus/doorbell.ts'
import type {
  EmbeddedGateways,
  EmbeddedHost,
  EmbeddedListeners,
} from '../../shared/bus/embedded-gateway.ts'
import { Alarm, createLink, createNodeWords, NodeWord } from '../../shared/bus/link.ts'
import type { GatewayStart } from '../../shared/bus/mail.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { ErrorFields, Log } from '../../shared/log.ts'
import { nodeNameOn } from '../../shared/node-name.ts'
import { noStorage } from '../model/log/storage.ts'
import { provision, registrySettings } from '../shard/registry/provision.ts'
import { Shard } from '../shard/shard.ts'
import type { ShardState } from '../shard/state/shard-state.ts'
import type { TestClock } from './clock.ts'
import { Interceptor } from './interceptor.ts'
import type { NodeMemory } from './memory.ts'
import { clearMemory, ringWords } from './memory.ts'
import { MemoryDisk } from './storage/memory-disk.ts'
import { MemoryMetadata } from './storage/memory-metadata.ts'
import { MemoryLogWithStreams } from './storage/memory-streams.ts'

/** What all nodes of a broker have in common. */
export interface NodeParts extends NodeMemory {
  readonly config: Config
  readonly log: Log
  readonly listeners: EmbeddedListeners
}

/** After so many turns in a row, the event loop gets one. */
const turnsMax = 1000
/** An idle node gets a turn this often, for what rings no doorbell. */
const restMs = 100

export class EmbeddedNode implements EmbeddedHost {
  readonly clock: TestClock
  readonly files: MemoryDisk = new MemoryDisk()
  readonly interceptor: Interceptor = new Interceptor(this)
  readonly state: ShardState
  readonly gateways: EmbeddedGateways
  isStopped = false
  private readonly parts: NodeParts
  private readonly shard: Shard
  private readonly metadata = new MemoryMetadata()
  private readonly nodeWords = createNodeWords()
  private readonly bellMemory = createDoorbell()
  private readonly bell = new Doorbell(this.bellMemory)
  private readonly startedAt = Date.now()
  /** One entry for each fault that has raised an alarm. */
  private readonly alarms: number[] = []
  private timer: NodeJS.Timeout | undefined

  constructor(parts: NodeParts, clock: TestClock) {
    const { arena, config, listeners, log } = parts
    this.parts = parts
    this.clock = clock
    clearMemory(parts)
    this.shard = new Shard({
      shard: 0,
      shards: 1,
      arena,
      storage: {
        ...noStorage,
        createLog: (memory) =>
          new MemoryLogWithStreams({
            memory,
            disk: this.files,
            clock,
            log,
            messageBytesMax: config.max_message_size,
          }),
      },
      metadata: this.metadata,
      registry: registrySettings(config, (size) => randomBytes(size)),
      nodeName: nodeNameOn(hostname()),
      random: () => randomInt(0x100000000),
      deliveryTimeoutMs: config.consumer_timeout,
      trackedNamesMax: config['stream.max_tracked_names'],
      counters: parts.counters,
      rates: parts.rates,
      loginRules: config,
      systemExchanges: config['event_exchange.enabled'] ? config : undefined,
      report: (level, msg, fields) => log[level](msg, fields as ErrorFields),
      interceptor: this.interceptor,
    })
    this.state = this.shard.state
    // Work that is done in slices, such as the expiry of many messages, sets a timer for the next slice.
    if (clock.isManual) this.state.timers.overdueTicks = 0
    const { requests } = this.shard
    assert(requests.declarations !== undefined, 'the only shard has the registry')
    this.shard.setTime(clock.now(), clock.wall())
    provision(requests.declarations, config, false, () => requests.recover(() => {}))
    this.gateways = listeners.serve(this)
    this.serve()
  }

  link(name: string): GatewayStart {
    const { arena, config } = this.parts
    const link = createLink(this.state.ends.length + 1, this.state.arena.slabCount, ringWords)
    const bell = createDoorbell()
    this.shard.addGateway(link, bell, name)
    return {
      gateway: link.id,
      name,
      protocols: [],
      arena,
      nodeWords: this.nodeWords,
      bell,
      shardBells: [this.bellMemory],
      links: [link],
      settings: config,
      counters: [this.parts.counters],
      node: { startedAt: this.startedAt, memoryLimit: totalmem(), diskLimit: 0, isInMemory: true },
    }
  }

  /** Gives turns to the shard and the gateways. Returns true if they still have work. */
  run(): boolean {
    if (this.isStopped) return false
    let isBusy = true
    for (let turns = 0; isBusy && turns < turnsMax; turns++) {
      isBusy = this.shard.turn(this.clock.now(), this.clock.wall())
      this.shard.sweep()
      if (this.gateways.turn()) isBusy = true
    }
    const hasLinks = this.shard.requests.declarations?.topology.hadLinks === true
    if (hasLinks || this.parts.config['shovel.static'].length > 0) this.gateways.startLinks()
    return isBusy
  }

  /** Makes the node run soon and plan its next turn, since time has passed. */
  wake(): void {
    this.bell.ring()
  }

  /** Milliseconds on the test's clock until the next timer; at least 1. */
  dueInMs(): number {
    const shardMs = this.state.timers.deadline() - this.clock.now()
    return Math.max(1, Math.ceil(Math.min(shardMs, this.gateways.dueInMs())))
  }

  command<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>> {
    return new Promise((resolve) => {
      this.shard.requests.command(command, resolve)
      this.run()
    })
  }

  /** Raises an alarm, and returns the function that takes it back. */
  raise(alarm: number): () => void {
    this.alarms.push(alarm)
    this.applyAlarms()
    return () => {
      this.alarms.splice(this.alarms.indexOf(alarm), 1)
      this.applyAlarms()
    }
  }

  stop(): void {
    this.gateways.cutAll()
    this.run()
    this.isStopped = true
    clearTimeout(this.timer)
    // As long as the node waits for its doorbell, the garbage collector cannot free it.
    this.wake()
  }

  private applyAlarms(): void {
    const bits = this.alarms.reduce((all, alarm) => all | alarm, 0)
    Atomics.store(new Int32Array(this.nodeWords), NodeWord.alarms, bits)
    this.interceptor.onAlarm(bits !== 0)
    this.metadata.refuses = (bits & Alarm.disk) !== 0
    this.run()
  }

  private readonly serve = (): void => {
    if (this.isStopped) return
    const seen = this.bell.seen()
    const isBusy = this.run()
    // The shard would write them when some time has passed, which it may never do.
    this.state.counters.flush()
    clearTimeout(this.timer)
    const waitMs = this.clock.isManual ? restMs : Math.min(restMs, this.dueInMs())
    this.timer = setTimeout(() => this.wake(), waitMs)
    if (isBusy || this.bell.sleepAsync(seen, this.serve)) setImmediate(this.serve)
  }
}
