// A node that exists only as counters and declarations, with a clock that the test moves.

import { tmpdir } from 'node:os'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { createShardCounters } from '../../../../core/shard/state/shard-counters.ts'
import type { HttpHost } from '../../../../gateways/host/http/http-app.ts'
import type { Api } from '../../../../gateways/http/api.ts'
import type { Problem } from '../../../../gateways/http/problems/problem.ts'
import { Problems } from '../../../../gateways/http/problems/problems.ts'
import { Statistics } from '../../../../gateways/http/statistics/statistics.ts'
import { createNodeWords } from '../../../../shared/bus/link.ts'
import type { QueueTrouble } from '../../../../shared/bus/queue-trouble.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import type { QueueColumn } from '../../../../shared/statistics/columns.ts'
import { CounterTable } from '../../../../shared/statistics/counter-table.ts'
import { noBindingTables } from '../../../../shared/topology/no-binding-tables.ts'
import { Topology } from '../../../../shared/topology/topology.ts'

type Counts = Partial<Record<keyof typeof QueueColumn, number>>

const vhost = 1
const stepMs = 5000

export class WatchedNode {
  readonly nodeWords: Int32Array = new Int32Array(createNodeWords())
  /** What gateways would tell of their connections. */
  held: readonly object[] | Promise<never> = []
  /** What they would tell of any connection that is asked for by its name. */
  private readonly client: object = {
    name: 'a -> b',
    user: 'app',
    connectedAt: 7,
    givenName: 'billing',
  }
  /** What shards would tell, by the name of a queue. */
  readonly troubles: Map<string, () => QueueTrouble> = new Map()
  private readonly topology: Topology = new Topology(noBindingTables)
  private readonly counters: ReturnType<typeof createShardCounters>
  private readonly queues: CounterTable
  private readonly exchanges: CounterTable
  private readonly rows: Map<string, number> = new Map()
  private lastId: number = 1
  now: number = Date.now()
  /** How far the clock of the calendar is ahead of `now`. */
  clockShift = 0
  private problems: Problems | undefined

  constructor(rows: number = 1000) {
    this.counters = createShardCounters(rows)
    this.queues = new CounterTable(this.counters.queues)
    this.exchanges = new CounterTable(this.counters.exchanges)
    this.topology.apply({
      change: 'vhostAdded',
      id: vhost,
      name: '/',
      description: '',
      tags: [],
      defaultQueueType: undefined,
    })
  }

  queue(name: string, args: FieldTable = []): void {
    const id = ++this.lastId
    this.topology.apply({
      change: 'queueDeclared',
      vhost,
      id,
      name,
      type: 'classic',
      durable: true,
      autoDelete: false,
      owner: undefined,
      arguments: args,
      shard: 0,
    })
    this.rows.set(name, this.queues.open(id))
  }

  /** Frees the row of a queue's counters, which the next queue then gets. */
  closeCounters(name: string): void {
    this.queues.close(this.rows.get(name) as number)
  }

  exchange(name: string, type: string): void {
    const id = ++this.lastId
    const rest = { durable: true, autoDelete: false, internal: false, arguments: [] }
    this.topology.apply({ change: 'exchangeDeclared', vhost, id, name, type, ...rest })
    this.rows.set(name, this.exchanges.open(id))
  }

  pause(name: string): void {
    this.topology.apply({ change: 'queuePaused', vhost, name, paused: true })
  }

  /** Adds to what is counted for a queue. */
  count(name: string, columns: typeof QueueColumn, counts: Counts): void {
    this.add(this.queues, name, columns, counts)
  }

  countExchange<T extends Readonly<Record<string, number>>>(
    name: string,
    columns: T,
    counts: Partial<Record<keyof T, number>>,
  ): void {
    this.add(this.exchanges, name, columns, counts)
  }

  /** Lets time pass. `each` is called every five seconds. */
  async pass(seconds: number, each: () => void = () => undefined): Promise<void> {
    for (let left = seconds * 1000; left > 0; left -= stepMs) {
      each()
      this.now += stepMs
      await this.look()
    }
  }

  /** The problems that there are now. */
  look(): Promise<readonly Problem[]> {
    this.problems ??= new Problems(this.api())
    return this.problems.find()
  }

  async codes(): Promise<readonly string[]> {
    return (await this.look()).map(({ code }) => code)
  }

  private add(
    { values }: CounterTable,
    name: string,
    columns: Readonly<Record<string, number>>,
    counts: Readonly<Record<string, number | undefined>>,
  ): void {
    for (const [column, count = 0] of Object.entries(counts)) {
      const at = (this.rows.get(name) as number) + (columns[column] as number)
      values[at] = (values[at] as number) + count
    }
  }

  private api(): Api {
    const host = {
      counters: [this.counters],
      listening: [],
      members: [],
      log: {
        error: (msg: string, fields: object) => {
          throw new Error(`${msg} ${JSON.stringify(fields)}`)
        },
      },
      node: { startedAt: this.now, diskLimit: 0, memoryLimit: 1 },
      now: () => this.now,
      port: { nodeWords: this.nodeWords },
      settings: loadConfig({ env: {}, set: [], dataDir: tmpdir() }).config,
      wall: () => this.now + this.clockShift,
    } as unknown as HttpHost
    const derived = { derive: (_source: object, make: () => unknown) => make() }
    return {
      host,
      catalog: derived,
      clients: {
        read: async (_kind: string, { connection }: { connection?: string }) =>
          connection === undefined ? this.held : [this.client],
      },
      command: async ({ queue }: { queue?: string }) =>
        queue === undefined ? { items: [] } : (this.troubles.get(queue)?.() ?? {}),
      settings: host.settings,
      statistics: new Statistics(host),
      topology: this.topology,
    } as unknown as Api
  }
}
