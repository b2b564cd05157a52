// Runs a nats-server as a process of its own, with the settings that a feed needs.

import { spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { availableParallelism } from 'node:os'
import { extname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import type { Log } from '../../../shared/log.ts'
import { isOutOfDescriptors } from '../../store/files/disk.ts'
import type { NatsLogin } from './nats-connection.ts'
import { payloadBytesMax } from './nats-reader.ts'
import { checkNatsServer } from './nats-version.ts'
import { serversStartedWith } from './orphaned-server.ts'
import { serverTag } from './stream-placement.ts'

/** The server is started at most once in this time. */
const restartMs = 1000
const stopMs = 3000

/** The user who may remove servers. It has the same password as the other one. */
export const systemUser = 'system'
const pemNames = ['authority', 'certificate', 'key'] as const

export interface NatsServerParts {
  /** The program. */
  readonly binary: string
  readonly folder: string
  /** Unique among the servers. */
  readonly name: string
  /** That of its node, by which streams are placed. */
  readonly number: number
  /** Where it takes clients. */
  readonly host: string
  readonly port: number
  /** `host:port` where it listens for the other servers. */
  readonly routeAddress: string
  /** `host:port` by which they reach it. */
  readonly ownRoute: string
  /** In PEM format. The servers accept each other only with a certificate of this authority. */
  readonly tls: Readonly<Record<(typeof pemNames)[number], string>>
  /** `host:port` of all servers, as they reach each other. */
  readonly routes: () => readonly string[]
  readonly user: string
  /** The servers send it to each other inside TLS. Clients have another one (see `loginTo`). */
  readonly routePassword: string
  /** Near this size, it collects its garbage more often. */
  readonly memoryBytes: number
}

/** What the thread that watches the disk tells (see disk-stall.ts). */
export interface DiskReport {
  readonly isStalled: boolean
  /** For how long the write has waited. */
  readonly waitedMs: number
}

/**
 * The nats-server of a node. It goes on when the broker is killed, so that this costs no election in JetStream,
 * and the next broker adopts it if it has the same settings and version.
 */
export class NatsServer {
  /** The server is paused, since its disk does not answer. */
  isDiskStalled = false
  /** The server was started by an earlier broker, so nobody knows what it has been through. */
  isAdopted = false
  /** Undefined while it does not run. */
  pid: number | undefined
  private readonly parts: NatsServerParts
  private readonly log: Log
  private readonly configFile: string
  private stopping = false
  private password = ''
  private version = ''
  /** How long a server may take until it says that it listens. */
  private listenMs = 60_000

  constructor(parts: NatsServerParts, log: Log) {
    this.parts = parts
    this.log = log
    this.configFile = configFileIn(parts.folder)
  }

  /** Starts or adopts the server once `allowed` resolves, and starts it again whenever it ends. */
  async start(allowed?: Promise<void>): Promise<void> {
    const { folder } = this.parts
    this.password = storedPassword(folder) ?? ''
    this.version = checkNatsServer(this.parts.binary)
    if (!existsSync(pidFileIn(folder))) this.killOrphans()
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    // The last broker may have ended while it had paused the server.
    signalNatsServer(folder, 'SIGCONT')
    if (readText(this.configFile) !== this.config()) await this.terminate()
    for (const name of pemNames)
      writeFileSync(pemFileIn(folder, name), this.parts.tls[name], { mode: 0o600 })
    void this.watch(allowed)
    this.watchDisk()
  }

  /** An orderly stop could write its state among the new files. */
  private killOrphans(): void {
    for (const pid of serversStartedWith(this.configFile)) {
      this.log.warn('the nats-server of an earlier data directory still runs, so it is ended', {
        pid,
      })
      signalProcess(pid, 'SIGKILL')
    }
  }

  private watchDisk(): void {
    const { log, parts } = this
    const url = new URL(`./disk-stall-worker${extname(import.meta.url)}`, import.meta.url)
    new Worker(url, { name: 'disk watch', workerData: parts.folder })
      .on('message', ({ isStalled, waitedMs }: DiskReport) => {
        this.isDiskStalled = isStalled
        // If this thread has hung too, both lines come only afterwards.
        const fields = { folder: parts.folder, waitedMs }
        if (isStalled) log.warn('the disk has stalled, so nats-server is paused', fields)
        else log.info('the disk answers again, and nats-server goes on', fields)
      })
      .on('error', ({ stack }) =>
        log.error('the disk is not watched any more', { code: 'internal_error', cause: stack }),
      )
  }

  /** The routes have changed. */
  reload(): void {
    writeFileSync(this.configFile, this.config(), { mode: 0o600 })
    signalNatsServer(this.parts.folder, 'SIGHUP')
  }

  private config(): string {
    return JSON.stringify(configOf(this.parts, this.password, this.version), undefined, 2)
  }

  async stop(): Promise<void> {
    this.stopping = true
    await this.terminate()
  }

  /** Tells the server to end, also if it is paused for a stalled disk. */
  interrupt(): void {
    for (const signal of ['SIGINT', 'SIGCONT'] as const) signalNatsServer(this.parts.folder, signal)
  }

  private async watch(allowed: Promise<void> | undefined): Promise<void> {
    await allowed
    const { folder } = this.parts
    while (!this.stopping) {
      const startedAt = performance.now()
      const timer = setTimeout(() => this.endUnlessListening(), this.listenMs)
      this.isAdopted = findServer(folder) !== 'none'
      const cause = await (this.isAdopted ? this.awaitEnd() : this.run())
      this.pid = undefined
      clearTimeout(timer)
      if (this.stopping) return
      const lastLine = readText(logFileIn(folder)).trimEnd().split('\n').at(-1)
      this.log.warn('nats-server has ended, and is started again', { cause, lastLine })
      await delay(Math.max(0, startedAt + restartMs - performance.now()))
    }
  }

  /** A server tries only once to write its file of ports. But it may just be slow, so the next one gets more time. */
  private endUnlessListening(): void {
    const { folder } = this.parts
    if (hasListened(folder) === false && signalNatsServer(folder, 'SIGKILL')) this.listenMs *= 2
  }

  /** Resolves with the cause when the server has ended. */
  private run(): Promise<string> {
    const { binary, folder, memoryBytes } = this.parts
    return new Promise<string>((resolve, reject) => {
      // The program may have been replaced since the node has started.
      this.version = checkNatsServer(binary)
      rmSync(portsFolderIn(folder), { recursive: true, force: true })
      mkdirSync(portsFolderIn(folder))
      this.password = randomBytes(32).toString('hex')
      writeFileSync(this.configFile, this.config(), { mode: 0o600 })
      const output = openSync(logFileIn(folder), 'a', 0o600)
      const child = spawn(binary, ['-c', this.configFile], {
        stdio: ['ignore', output, output],
        detached: true,
        env: { ...runtimeDefaults(memoryBytes), ...withoutSettings(process.env) },
      })
      closeSync(output)
      this.pid = child.pid
      child.on('error', reject).on('exit', (code, signal) => resolve(signal ?? `exit code ${code}`))
      try {
        writeFileSync(pidFileIn(folder), String(child.pid))
      } catch (error) {
        // Nobody could stop this server, and it would keep its ports from the next one.
        child.kill('SIGKILL')
        throw error
      }
    }).catch(String)
  }

  private async awaitEnd(lookMs = 250): Promise<undefined> {
    for (; ; await delay(lookMs)) {
      const found = findServer(this.parts.folder)
      if (found === 'none') return
      if (found !== 'unknown') this.pid = found
    }
  }

  private async terminate(): Promise<void> {
    const { folder } = this.parts
    this.interrupt()
    const timer = setInterval(() => signalNatsServer(folder, 'SIGKILL'), stopMs)
    await this.awaitEnd(20)
    clearInterval(timer)
  }
}

/**
 * Each process of the server has its own password for clients, which is used only while that process has the port.
 * So whoever takes the port in between learns nothing, and is not taken for the server.
 */
export function loginTo({ folder, host, port, user }: NatsServerParts): NatsLogin {
  const password = (): string | undefined =>
    hasListened(folder) && signalNatsServer(folder, 0) ? storedPassword(folder) : undefined
  return { host, port, user, password }
}

/** The server writes a file when it has opened all of its ports. Undefined if that cannot be looked up now. */
function hasListened(folder: string): boolean | undefined {
  try {
    return readdirSync(portsFolderIn(folder)).length > 0
  } catch {
    return undefined
  }
}

function storedPassword(folder: string): string | undefined {
  try {
    return JSON.parse(readText(configFileIn(folder))).authorization.users[0].password
  } catch {
    return undefined
  }
}

/** The broker's settings may be secrets, which the server does not need. */
function withoutSettings(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !/^(WARREN|RABBITMQ)_/.test(name)),
  )
}

/** Settings of Go's runtime. Those in the environment of the broker take precedence. */
function runtimeDefaults(memoryBytes: number): NodeJS.ProcessEnv {
  return {
    // The server shares the machine with the broker, and Go's idle threads spin while they look for work.
    GOMAXPROCS: String(Math.ceil(availableParallelism() / 2)),
    // Its heap is small and blocks pass quickly, so by default it would collect garbage all the time.
    GOGC: '400',
    GOMEMLIMIT: String(memoryBytes),
  }
}

/** Sends a signal to the server that uses `folder`. False if none is running. */
export function signalNatsServer(folder: string, signal: NodeJS.Signals | 0): boolean {
  const pid = findServer(folder)
  return typeof pid === 'number' && signalProcess(pid, signal)
}

/** The id of its process. Only `none` allows a new server, which takes the password away from the one before. */
function findServer(folder: string): number | 'none' | 'unknown' {
  try {
    const pid = Number(readFileSync(pidFileIn(folder), 'utf8'))
    // After a reboot, the number may be that of any other process.
    const isServer = pid > 0 && namesConfigIn(folder, commandLineOf(pid))
    // Anybody can choose a command line, and root may signal the processes of all users.
    const ourUsers = [process.getuid?.(), statSync(pidFileIn(folder)).uid]
    return isServer && ourUsers.includes(userOf(pid)) && signalProcess(pid, 0) ? pid : 'none'
  } catch (error) {
    return isOutOfDescriptors(error) ? 'unknown' : 'none'
  }
}

/** The last broker may have had another path to the same folder. Two servers must never share its files. */
function namesConfigIn(folder: string, commandLine: string): boolean {
  if (commandLine.includes(configFileIn(folder))) return true
  const named = /.*[\0 ]-c[\0 ](.+)\/nats-server\.conf/.exec(commandLine)?.[1]
  if (named === undefined) return false
  const [own, other] = [statSync(folder), statSync(named)]
  return own.dev === other.dev && own.ino === other.ino
}

/** False if there is no such process. */
export function signalProcess(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal)
  } catch {
    return false
  }
}

function commandLineOf(pid: number): string {
  if (process.platform === 'linux') return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
  return askPs('args', pid)
}

/** The real user id of a process, which a setuid program leaves as it is. */
function userOf(pid: number): number {
  if (process.platform !== 'linux') return Number.parseInt(askPs('ruid', pid), 10)
  return Number(/\nUid:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
}

function askPs(field: string, pid: number): string {
  return (
    spawnSync('ps', ['-ww', '-o', `${field}=`, '-p', String(pid)], { encoding: 'utf8' }).stdout ??
    ''
  )
}

/** Empty if the file cannot be read. */
function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

const configFileIn = (folder: string): string => join(folder, 'nats-server.conf')
const logFileIn = (folder: string): string => join(folder, 'nats-server.log')
const pemFileIn = (folder: string, name: string): string => join(folder, `${name}.pem`)
const pidFileIn = (folder: string): string => join(folder, 'nats-server.pid')
const portsFolderIn = (folder: string): string => join(folder, 'ports')

function configOf(
  {
    folder,
    name,
    number,
    host,
    port,
    routeAddress,
    ownRoute,
    routes,
    user,
    routePassword,
  }: NatsServerParts,
  password: string,
  version: string,
) {
  const authorization = { user, password: routePassword, timeout: 10 }
  const login = `${encodeURIComponent(user)}:${encodeURIComponent(routePassword)}`
  return {
    server_name: name,
    // So the file tells which version runs, also after its program was replaced.
    server_tags: [`version:${version}`, serverTag(number)],
    listen: `${host}:${port}`,
    authorization: { users: [{ user, password }], timeout: authorization.timeout },
    accounts: { $SYS: { users: [{ user: systemUser, password }] } },
    ports_file_dir: portsFolderIn(folder),
    log_file: logFileIn(folder),
    logfile_size_limit: 8 * 1024 * 1024,
    logfile_max_num: 2,
    max_payload: payloadBytesMax,
    // Otherwise a server that is cut off would be asked for seconds.
    ping_interval: '1s',
    ping_max: 2,
    write_deadline: '2s',
    jetstream: {
      store_dir: join(folder, 'jetstream'),
      // An answer means that a majority has synced the record.
      sync_interval: 'always',
      // The default is a share of what is free at the start, and would stay tiny after one on a full disk.
      max_file_store: 2 ** 50,
    },
    cluster: {
      name: 'warren',
      listen: routeAddress,
      advertise: ownRoute,
      // On routes, nats-server always verifies the certificates of both sides.
      tls: {
        ca_file: pemFileIn(folder, 'authority'),
        cert_file: pemFileIn(folder, 'certificate'),
        key_file: pemFileIn(folder, 'key'),
        min_version: '1.3',
        timeout: 10,
      },
      authorization,
      routes: routes().map((route) => `nats://${login}@${route}`),
    },
  }
}
