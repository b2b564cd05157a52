// The nodes of a cluster as real processes, each with its nats-server.

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { signalNatsServer } from '../../core/cluster/nats/nats-server.ts'
import { natsFolder } from '../../core/cluster/node/cluster-directory.ts'
import { accepts, leadersSetting } from '../support/broker.ts'
import { freePort } from '../support/free-port.ts'
import { amqpOnly } from '../support/listeners.ts'
import { main as builtMain } from '../support/run-warren.ts'
import { shiftClock } from '../support/shifted-clock.ts'
import { natsServer } from '../support/tools.ts'
import { eventually, pause } from '../support/wait.ts'

/** An election in JetStream takes up to 9 s, there may be several in a row, and the machine may be busy. */
export const CLUSTER_PATIENCE_MS = 120_000

/**
 * For clusters that run beside other tests, where any process may stand still for seconds. That must neither cause a
 * takeover nor end a login. The death of a process is noticed at once all the same.
 */
const busyMachineSettings: readonly string[] = [
  'cluster.failure_timeout=10s',
  ...[
    'handshake_timeout',
    'ssl_handshake_timeout',
    'mqtt.login_timeout',
    'stomp.login_timeout',
  ].map((key) => `${key}=${CLUSTER_PATIENCE_MS}`),
]

export const secret = 'only for this test cluster'

const listenerKeys = {
  amqp: 'listeners.tcp',
  mqtt: 'mqtt.listeners.tcp',
  stomp: 'stomp.listeners.tcp',
  stream: 'stream.listeners.tcp',
  http: 'management.tcp',
  metrics: 'prometheus.tcp',
} as const

const endSignals = ['SIGINT', 'SIGTERM'] as const

type Ports = Record<keyof typeof listenerKeys | 'cluster', number>

/** Where a node runs: its address, and the words that run a command there. */
export interface Machine {
  readonly host: string
  readonly prefix: readonly string[]
}

export interface ClusterOptions {
  readonly settings?: readonly string[]
  /** Three unless it is given. Such a cluster has the default number of groups, and not that of `leadersSetting`. */
  readonly size?: number
  /** Each new node comes into the one with the fewest. */
  readonly zones?: readonly string[]
  readonly machines?: readonly Machine[] | undefined
  readonly main?: string | undefined
  /** For nightly tests of what the default timeouts do. They need the machine for themselves. */
  readonly hasDefaultTimeouts?: boolean
  /** The clock of each node can be shifted. */
  readonly hasOwnClocks?: boolean
}

/** What `/api/nodes` says of one node. */
interface NodeJson {
  readonly name: string
  readonly cluster_problem?: string
  readonly cluster_groups: readonly number[]
  readonly cluster_replicas: readonly number[]
  readonly cluster_resizing?: boolean
  readonly being_drained: boolean
}

export class TestNode {
  readonly name: string
  readonly host: string
  readonly ports: Ports
  readonly dataDir: string
  zone: string | undefined
  command: readonly string[] = []
  env: Readonly<Record<string, string>> = {}
  /** All that its processes have printed. */
  output = ''
  private child: ChildProcess | undefined

  constructor(name: string, host: string, ports: Ports, dataDir: string) {
    this.name = name
    this.host = host
    this.ports = ports
    this.dataDir = dataDir
  }

  get url(): string {
    return `amqp://${this.host}:${this.ports.amqp}`
  }

  get pid(): number | undefined {
    return this.child?.pid
  }

  get isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null
  }

  get hasStartedStandby(): boolean {
    return this.output.includes('starts the threads of a broker')
  }

  hasReadyStandby(group = 0): boolean {
    return new RegExp(`the standby is ready to take over( group=${group})?$`, 'm').test(this.output)
  }

  start(): void {
    const [program = '', ...args] = this.command
    this.child = spawn(program, args, {
      env: { ...process.env, ...amqpOnly, ...this.env },
      detached: true,
    })
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.on('data', (chunk) => {
        this.output += chunk
      })
    }
  }

  /** Sets the wall clock of the broker off by `ms`. It has to be called once before the start. */
  shiftClock(ms: number): void {
    this.env = shiftClock(`${this.dataDir}.clock`, ms)
  }

  /** Signals the broker with its gateway, or `alone`, but not its nats-server. */
  signal(signal: NodeJS.Signals, alone?: 'alone'): void {
    if (alone) this.child?.kill(signal)
    else if (this.isRunning) process.kill(-(this.child?.pid as number), signal)
  }

  setLogRead(isRead: boolean): void {
    if (isRead) this.child?.stdout?.resume()
    else this.child?.stdout?.pause()
  }

  freezeGateway(): void {
    this.signal('SIGSTOP')
    this.signal('SIGCONT', 'alone')
  }

  signalNats(signal: NodeJS.Signals | 0): boolean {
    return signalNatsServer(natsFolder(this.dataDir), signal)
  }

  /** Signals the main process, and returns its exit code. */
  async end(signal: NodeJS.Signals): Promise<number | null> {
    if (this.child === undefined || !this.isRunning) return null
    this.child.kill(signal)
    return (await once(this.child, 'close'))[0]
  }

  async killMachine(): Promise<void> {
    this.signal('SIGKILL')
    this.signalNats('SIGKILL')
    await this.end('SIGKILL')
    await eventually('nats-server ends', () => !this.signalNats('SIGKILL'))
  }

  api(path: string, method = 'GET', body?: object): Promise<Response> {
    return fetch(`http://${this.host}:${this.ports.http}/api${path}`, {
      method,
      body: body === undefined ? null : JSON.stringify(body),
      headers: { authorization: `Basic ${btoa('guest:guest')}`, connection: 'close' },
      signal: AbortSignal.timeout(20_000),
    })
  }
}

async function allAccept(nodes: readonly TestNode[]): Promise<boolean> {
  return (await Promise.all(nodes.map(({ ports, host }) => accepts(ports.amqp, host)))).every(
    Boolean,
  )
}

export class TestCluster {
  readonly nodes: TestNode[] = []
  readonly folder: string = mkdtempSync(join(tmpdir(), 'warren-cluster-test-'))
  private lastSeen = ''
  private options: ClusterOptions = {}

  /** Prepares the nodes without starting them. */
  async plan(options: ClusterOptions = {}): Promise<void> {
    this.options = options
    for (const letter of 'abcdefghijklmno'.slice(0, options.size ?? 3)) await this.add(letter)
    process.once('exit', this.killAll)
    for (const signal of endSignals) process.once(signal, this.onSignal)
  }

  /** Prepares one more node, and names it in the settings of all. */
  async add(letter: string): Promise<TestNode> {
    const {
      settings = [],
      machines,
      main = builtMain,
      hasDefaultTimeouts,
      size,
      zones,
    } = this.options
    const host = machines?.[this.nodes.length]?.host ?? '127.0.0.1'
    const ports = { cluster: await freePort(3) } as Ports
    for (const key of Object.keys(listenerKeys)) ports[key as 'amqp'] = await freePort()
    const added = new TestNode(`${letter}@${host}`, host, ports, join(this.folder, letter))
    const sizeOf = (zone: string) => this.nodes.filter((node) => node.zone === zone).length
    added.zone = zones?.toSorted((one, other) => sizeOf(one) - sizeOf(other))[0]
    if (this.options.hasOwnClocks) added.shiftClock(0)
    this.nodes.push(added)
    for (const [index, node] of this.nodes.entries()) {
      const all = [
        `cluster.nodes=${this.nodes.map(({ name, ports }) => `${name}:${ports.cluster}`)}`,
        `cluster.node=${node.name}`,
        `cluster.secret=${secret}`,
        `cluster.nats_server=${natsServer}`,
        ...Object.entries(listenerKeys).map(
          ([name, key]) => `${key}.local=${node.host}:${node.ports[name as 'amqp']}`,
        ),
        ...(size === undefined ? leadersSetting : []),
        ...(node.zone === undefined ? [] : [`node_tags.zone=${node.zone}`]),
        ...(hasDefaultTimeouts ? [] : busyMachineSettings),
        ...settings,
      ]
      const start = [process.execPath, main, 'start', '--data-dir', node.dataDir]
      node.command = [
        ...(machines?.[index]?.prefix ?? []),
        ...start,
        ...all.flatMap((each) => ['--set', each]),
      ]
    }
    return added
  }

  async start(): Promise<void> {
    for (const node of this.nodes) node.start()
    await this.until('the nodes listen', async () => {
      const ended = this.nodes.find(({ isRunning }) => !isRunning)
      if (ended !== undefined) throw new Error(`${ended.name} has ended:\n${ended.output}`)
      return allAccept(this.nodes)
    })
    await this.healthy()
  }

  /** Waits until all of `nodes` are up to date and take clients. Returns them with the leader first. */
  healthy(nodes: readonly TestNode[] = this.nodes): Promise<[TestNode, TestNode, TestNode]> {
    return this.until('the nodes are healthy', async () => {
      if (!(await allAccept(nodes))) return undefined
      const seen = await nodes[0]
        ?.api('/nodes')
        .then((answer) => answer.json())
        .catch(() => undefined)
      if (!Array.isArray(seen)) return undefined
      this.lastSeen = seen
        .map(({ name, cluster_problem }) => `${name}: ${cluster_problem ?? 'in sync'}`)
        .join('; ')
      const fit = (seen as NodeJson[]).filter(
        (each) => !each.cluster_problem && !each.being_drained,
      )
      const sorted = fit.flatMap(({ name }) => nodes.filter((node) => node.name === name))
      const isWhole = sorted.length === nodes.length && sorted[0]?.name === seen[0].name
      // A gateway that wakes from a long freeze still accepts for a moment before it ends.
      return isWhole && (await allAccept(nodes))
        ? (sorted as [TestNode, TestNode, TestNode])
        : undefined
    })
  }

  /** Has each node lead as many groups of shards as the others, and returns them as `healthy` does. */
  async spreadLeaders(): Promise<[TestNode, TestNode, TestNode]> {
    await this.until('the leaders are spread', async () => {
      const [first] = await this.healthy()
      const counts = [...(await this.leaders()).values()].map((groups) => groups.length)
      if (Math.max(...counts) - Math.min(...counts) < 2) return true
      await first.api('/rebalance/queues', 'POST').catch(() => {})
      return false
    })
    return this.healthy()
  }

  /** The groups of shards that each node leads. */
  leaders(): Promise<Map<TestNode, readonly number[]>> {
    return this.groupsBy('cluster_groups')
  }

  /** The groups of shards that each node holds, once no replica moves any more. */
  holders(): Promise<Map<TestNode, readonly number[]>> {
    return this.groupsBy('cluster_replicas')
  }

  /** Starts one more node, and lets it join. Its replicas are still to come. */
  async join(letter: string): Promise<TestNode> {
    const node = await this.add(letter)
    node.start()
    await this.change(node, 'PUT')
    return node
  }

  /** Resolves when the node has given away its replicas, and has stopped. */
  async leave(node: TestNode): Promise<void> {
    await this.change(node, 'DELETE')
    await this.until('it stops', () => !node.isRunning)
    await node.killMachine()
    this.nodes.splice(this.nodes.indexOf(node), 1)
  }

  /** A change is refused at a moment when a node lags, and its answer is lost if the leader changes. */
  async change(node: TestNode, method: 'PUT' | 'DELETE'): Promise<void> {
    const done = method === 'PUT' ? 'member already' : 'has no node'
    await this.until(`${method} of ${node.name} is accepted`, async () => {
      const entrance = this.nodes.find((each) => each !== node && each.isRunning) as TestNode
      const answer = await entrance.api(`/nodes/${node.name}/membership`, method).catch(() => {})
      this.lastSeen = (await answer?.text().catch(String)) ?? ''
      return answer?.ok || this.lastSeen.includes(done)
    })
  }

  private groupsBy(
    field: 'cluster_groups' | 'cluster_replicas',
  ): Promise<Map<TestNode, readonly number[]>> {
    return this.until('the nodes are listed', async () => {
      const answer = await this.nodes
        .find(({ isRunning }) => isRunning)
        ?.api('/nodes')
        .catch(() => undefined)
      const seen: unknown = await answer?.json().catch(() => undefined)
      if (!Array.isArray(seen)) return undefined
      if (
        field === 'cluster_replicas' &&
        (seen as NodeJson[]).some((each) => each.cluster_resizing)
      )
        return undefined
      const groupsOf = (node: TestNode) =>
        (seen as NodeJson[]).find(({ name }) => name === node.name)?.[field]
      return new Map(this.nodes.map((node) => [node, groupsOf(node) ?? []]))
    })
  }

  /** As `eventually`, with the logs of the nodes in its error. */
  async until<T>(what: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
    for (let waitedMs = 0; waitedMs < CLUSTER_PATIENCE_MS;) {
      const since = performance.now()
      const result = await condition()
      if (result) return result
      await pause(100)
      // A longer step means that this process was suspended.
      waitedMs += Math.min(performance.now() - since, 10_000)
    }
    throw new Error(
      `not in time: ${what} (last seen: ${this.lastSeen})\n${this.logs().slice(-60).join('\n')}`,
    )
  }

  /** The lines of all nodes, by their time. Of those about single connections, only those of the broker closing one are kept. */
  logs(): string[] {
    const lines = this.nodes.flatMap(({ name, output }) =>
      output
        .split('\n')
        .filter(Boolean)
        .map((line) => `${line}  (${name})`),
    )
    return lines
      .filter(
        (line) =>
          !/listening: | -> /.test(line) ||
          /closing connection|code=(\w+_timeout|internal_error)/.test(line),
      )
      .sort()
  }

  async remove(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.killMachine()))
    process.off('exit', this.killAll)
    for (const signal of endSignals) process.off(signal, this.onSignal)
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
  }

  /** The nodes have process groups of their own, so Ctrl-C and `timeout` would leave them running. */
  private readonly onSignal = (signal: NodeJS.Signals): void => {
    this.killAll()
    process.kill(process.pid, signal)
  }

  private readonly killAll = (): void => {
    for (const node of this.nodes) {
      node.signal('SIGKILL')
      node.signalNats('SIGKILL')
    }
  }
}
