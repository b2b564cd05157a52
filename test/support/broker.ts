// Runs Warren as its users do, as a process of its own with a port and a data directory; or
// attaches to the broker that WARREN_TEST_BROKER=host:port names, so that the same tests can
// judge another broker.

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type {
  CommandAnswer,
  CommandName,
  CommandOf,
  CommandReplies,
} from '../../shared/bus/commands.ts'
import { freePort } from './free-port.ts'
import { amqpOnly, announcedPorts, freeListener } from './listeners.ts'
import { natsServer } from './tools.ts'
import { eventually, PATIENCE_MS, within } from './wait.ts'

/** A broker that tests can connect to. */
export interface Broker {
  readonly host: string
  readonly port: number
  /** The port of a listener that StartOptions.listen asked for. */
  portOf(protocol: string): number
  /** Undefined for a broker that the tests did not start. */
  readonly process: WarrenProcess | undefined
  /** If the broker is the follower of a cluster, the node that led at the start. */
  readonly leader?: WarrenProcess
  /** Carries out an operator's command; only where the broker was started with `admin`. */
  admin<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>>
  /** As `admin`, for a command that may not be refused. */
  must<K extends CommandName>(command: CommandOf<K>): Promise<CommandReplies[K]>
  stop(): Promise<void>
}

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

export interface WarrenProcess {
  readonly pid: number
  readonly exited: Promise<Exit>
  /** Everything that it has printed so far, both streams in order of arrival. */
  output(): string
  kill(signal: NodeJS.Signals): void
}

export interface StartOptions {
  /** `key=value` settings as for `--set`. */
  readonly settings?: readonly string[]
  /** Further protocols to serve, each on a free port: `stomp`, `http/web-stomp`, `mqtt/ssl`, ... */
  readonly listen?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** The program in place of the one that was built. */
  readonly main?: string
  /** Options for Node.js itself. */
  readonly execArgv?: readonly string[]
  /** Stays after the stop; without it, a new one that goes. */
  readonly dataDir?: string
  /** The broker takes operators' commands from the test. */
  readonly admin?: boolean
}

const MAIN = fileURLToPath(new URL('../../dist/core/main.js', import.meta.url))
const ADMIN_NODE = fileURLToPath(new URL('./admin-node.js', import.meta.url))

/**
 * The broker named by WARREN_TEST_BROKER, if there is one. Where it speaks other protocols is said by
 * WARREN_TEST_PORTS: `stomp=61613,http/web-stomp=15674`.
 */
export function externalBroker(): Broker | undefined {
  const address = process.env['WARREN_TEST_BROKER']
  if (address === undefined || address === '') return undefined
  const [host = '127.0.0.1', port = '5672'] = address.split(':')
  const ports = new Map(
    (process.env['WARREN_TEST_PORTS'] ?? '').split(',').map((each) => {
      const [protocol = '', at] = each.split('=')
      return [protocol, Number(at)] as const
    }),
  )
  const portOf = (protocol: string): number => {
    const found = ports.get(protocol)
    if (found === undefined) throw new Error(`WARREN_TEST_PORTS does not name ${protocol}`)
    return found
  }
  return {
    host,
    port: Number(port),
    portOf,
    process: undefined,
    admin: noDoor,
    must: noDoor,
    stop: async () => {},
  }
}

/** Waits until the broker has printed `text`. */
export async function printed(broker: Broker, text: string, timeoutMs?: number): Promise<void> {
  const hasPrinted = () => broker.process?.output().includes(text)
  await eventually(`the broker prints '${text}'`, hasPrinted, timeoutMs)
}

/** Starts Warren on a free loopback port and waits until it serves. */
export function startWarren(options: StartOptions = {}): Promise<Broker> {
  return throughCluster ? startFollower(options) : startNode(options)
}

/** Set by `.ci/nightly follower`: each broker is a cluster, whose clients connect to a follower. */
export const throughCluster: boolean = process.env['WARREN_TEST_CLUSTER'] !== undefined

/** Most tests of clusters speak of one leader. With CLUSTER_LEADERS=3, their clusters have so many groups of shards. */
export const clusterLeaders: number = Number(process.env['CLUSTER_LEADERS'] ?? 1)
export const leadersSetting: readonly string[] = [`cluster.leaders=${clusterLeaders}`]

async function startFollower(options: StartOptions): Promise<Broker> {
  const folder = options.dataDir ?? (await mkdtemp(join(tmpdir(), 'warren-test-')))
  // A cluster that is started again needs the same addresses.
  const net = createHash('sha256').update(folder).digest().subarray(0, 2).join('.')
  const names = [1, 2, 3].map((number) => `rabbit@127.${net}.${number}`)
  const settings = [
    `cluster.nodes=${names}`,
    `cluster.secret=secret of ${folder}`,
    `cluster.nats_server=${natsServer}`,
    'cluster.failure_timeout=10s',
    // A standby would start in the middle of a test that measures the memory of the follower.
    'cluster.standby=false',
    ...leadersSetting,
    ...(options.settings ?? []),
  ]
  const { signalNatsServer } = await import('../../core/cluster/nats/nats-server.ts')
  const killServers = (): void => {
    for (const name of names) signalNatsServer(join(folder, name, 'nats'), 'SIGKILL')
  }
  process.once('exit', killServers)
  const starts = await Promise.allSettled(
    names.map((name) =>
      startNode({
        ...options,
        dataDir: join(folder, name),
        settings: [...settings, `cluster.node=${name}`],
      }),
    ),
  )
  const nodes = starts.flatMap((start) => (start.status === 'fulfilled' ? start.value : []))
  const failed = starts.find((start) => start.status === 'rejected')
  if (failed !== undefined) {
    for (const node of nodes) node.process?.kill('SIGKILL')
    killServers()
    throw failed.reason
  }
  const processes = nodes.map((node) => node.process as WarrenProcess)
  const output = (): string => processes.map((each) => each.output()).join('')
  const index = names.indexOf(
    output()
      .match(/(?<=the leader is )[\w@.]+/g)
      ?.at(-1) as string,
  )
  const [leader, follower] = [nodes[index], nodes.at(index - 1)] as [Broker, Broker]
  const kill = (signal: NodeJS.Signals): void => {
    for (const each of processes) each.kill(signal)
  }
  const stop = async (): Promise<void> => {
    await follower.stop()
    if (options.dataDir !== undefined) await leader.stop()
    kill('SIGKILL')
    await Promise.all(processes.map(({ exited }) => exited))
    killServers()
    process.off('exit', killServers)
    if (options.dataDir === undefined)
      await rm(folder, { recursive: true, force: true, maxRetries: 5 })
  }
  const { admin, must } = leader
  return {
    ...follower,
    // As in RabbitMQ, the metrics of a queue come from the node that leads it.
    portOf: (protocol) => (protocol === 'http/prometheus' ? leader : follower).portOf(protocol),
    admin,
    must,
    stop,
    leader: leader.process as WarrenProcess,
    process: { ...(follower.process as WarrenProcess), output, kill },
  }
}

export async function startNode(options: StartOptions): Promise<Broker> {
  const port = await freePort()
  const dataDir = options.dataDir ?? (await mkdtemp(join(tmpdir(), 'warren-test-')))
  const settings = [
    `listeners.tcp.local=127.0.0.1:${port}`,
    ...(await Promise.all((options.listen ?? []).map(listenerSetting))),
    ...(options.settings ?? []),
  ]
  const door = options.admin === true ? new AdminDoor(dataDir, settings, options.env) : undefined
  const args = ['start', '--data-dir', dataDir, ...settings.flatMap((item) => ['--set', item])]
  const child = door?.process ?? runWarren(args, options.env, options.main, options.execArgv)
  try {
    await waitUntilReady(child)
  } catch (error) {
    child.kill('SIGKILL')
    throw error
  }
  const stop = async (): Promise<void> => {
    child.kill('SIGTERM')
    try {
      await within('the broker stops', child.exited)
    } finally {
      child.kill('SIGKILL')
      await child.exited
      if (options.dataDir === undefined) await rm(dataDir, { recursive: true, force: true })
    }
  }
  const ports = announcedPorts(child.output())
  const portOf = (protocol: string): number => {
    const found = ports.get(protocol)
    if (found === undefined) throw new Error(`no listener ${protocol} was announced`)
    return found
  }
  const admin =
    door === undefined
      ? noDoor
      : <K extends CommandName>(command: CommandOf<K>) => door.ask(command)
  const must = async <K extends CommandName>(command: CommandOf<K>): Promise<CommandReplies[K]> => {
    const answer = await admin(command)
    if (answer.error !== undefined) throw new Error(answer.error.text)
    return answer
  }
  return { host: '127.0.0.1', port, portOf, process: child, admin, must, stop }
}

/** A cluster node closes its ports until it has a leader, and the system could give one of its own choice away. */
async function listenerSetting(protocol: string): Promise<string> {
  const setting = freeListener(protocol)
  return throughCluster ? setting.replace(/0$/, String(await freePort())) : setting
}

function noDoor(): Promise<never> {
  throw new Error('this broker was not started with the option admin')
}

/** What `admin-node.js` sends. */
interface CommandReport {
  readonly request: number
  readonly reply: CommandAnswer<CommandName>
}

/** A broker process that answers commands. */
class AdminDoor {
  readonly process: WarrenProcess
  readonly #child: ChildProcess
  readonly #waiting: Map<number, { onReply(reply: CommandAnswer<CommandName>): void }> = new Map()
  #last = 0

  constructor(dataDir: string, settings: readonly string[], env: StartOptions['env'] = {}) {
    this.#child = spawn(process.execPath, [ADMIN_NODE, dataDir, ...settings], {
      env: { ...process.env, ...amqpOnly, ...env },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      serialization: 'advanced',
    })
    this.process = watch(this.#child)
    this.#child.on('message', ({ request, reply }: CommandReport) => {
      this.#waiting.get(request)?.onReply(reply)
      this.#waiting.delete(request)
    })
  }

  ask<K extends CommandName>(command: CommandOf<K>): Promise<CommandAnswer<K>> {
    const request = ++this.#last
    const answer = new Promise<CommandAnswer<K>>((resolve) => {
      this.#waiting.set(request, { onReply: resolve })
    })
    this.#child.send({ request, command })
    return within(`the answer to ${command.op}`, answer)
  }
}

/**
 * Runs the `warren` command; the caller waits for what it expects of it. Protocols other than AMQP
 * are off unless `args` or `env` say where they listen.
 */
export function runWarren(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  main: string = MAIN,
  execArgv: readonly string[] = [],
): WarrenProcess {
  if (!existsSync(main)) throw new Error(`${main} is missing: run "npm run build" first`)
  const child = spawn(process.execPath, [...execArgv, main, ...args], {
    env: { ...process.env, ...amqpOnly, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  return watch(child)
}

/** Resolves when the broker has printed that it is ready; fails when it exits before. */
export async function waitUntilReady(child: WarrenProcess): Promise<void> {
  let exit: Exit | undefined
  void child.exited.then((value) => {
    exit = value
  })
  const settled = (): boolean => READY.test(child.output()) || exit !== undefined
  try {
    await eventually(
      'the broker prints that it is ready',
      settled,
      (throughCluster ? 2 : 1) * PATIENCE_MS,
    )
  } catch (error) {
    throw new Error(`${String(error)}; it has printed:\n${child.output()}`)
  }
  if (exit !== undefined) {
    throw new Error(`warren exited with ${exit.code ?? exit.signal}:\n${child.output()}`)
  }
}

/** True when something accepts connections there. */
export function accepts(port: number, host = '127.0.0.1'): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host })
    const answer = (value: boolean) => () => {
      socket.destroy()
      resolve(value)
    }
    socket.once('connect', answer(true))
    socket.once('error', answer(false))
  })
}

const READY = /\bready\b/i

/** Nothing that was started here outlives this process. */
const running: Set<ChildProcess> = new Set()

function killAll(): void {
  for (const child of running) child.kill('SIGKILL')
}

// Vitest ends its workers with a signal, after which Node.js calls no listener of `exit`.
if (process.env['VITEST_POOL_ID'] !== undefined)
  process.once('SIGTERM', (signal) => {
    process.emit('exit', 1)
    process.kill(process.pid, signal)
  })

function watch(child: ChildProcess): WarrenProcess {
  let output = ''
  const take = (chunk: Buffer): void => {
    output += chunk.toString('utf8')
  }
  child.stdout?.on('data', take)
  child.stderr?.on('data', take)
  if (running.size === 0) process.once('exit', killAll)
  running.add(child)
  const exited = new Promise<Exit>((resolve) => {
    child.once('close', (code, signal) => {
      running.delete(child)
      if (running.size === 0) process.off('exit', killAll)
      resolve({ code, signal })
    })
  })
  return {
    pid: child.pid ?? -1,
    exited,
    output: () => output,
    kill: (signal) => {
      child.kill(signal)
    },
  }
}
