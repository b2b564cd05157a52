// What `warren cluster try` does: it runs a few nodes on this machine until Ctrl-C, and then removes their data.

import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import {
  createWriteStream,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Config } from '../../../shared/config/schema.ts'
import { settings } from '../../../shared/config/schema.ts'
import { serviceListeners } from '../../../shared/config/services.ts'
import { printError, stopWithProcess } from '../../node/supervisor/node.ts'
import { lockDirectory } from '../../store/files/directory-lock.ts'
import { signalNatsServer, signalProcess } from '../nats/nats-server.ts'
import { checkNatsServer } from '../nats/nats-version.ts'
import { natsFolder } from './cluster-directory.ts'

export interface TrialOptions {
  readonly json?: boolean
  readonly set?: readonly string[]
}

interface TrialNode {
  readonly name: string
  readonly pid: number | undefined
  readonly amqp: string
  readonly http: string
  readonly command: readonly string[]
}

const rows = Object.values(serviceListeners).flat()
const timeoutKey = 'cluster.failure_timeout'
/** Each node talks to each other one. With the default timeout, one processor serves so many pairs. */
const pairsPerProcessor = 15

/** `config` has the settings of the command line, from which the ports are taken. */
export async function tryCluster(
  config: Config,
  length: number,
  { json, set = [] }: TrialOptions,
): Promise<void> {
  const hosts = Array.from({ length }, (_, index) => `127.0.0.${index + 1}`)
  const folder = mkdtempSync(join(tmpdir(), 'warren-cluster-'))
  const stopChildren = new AbortController()
  const end = async (code: number): Promise<void> => {
    if (stopChildren.signal.aborted) return
    stopChildren.abort()
    await Promise.all(hosts.map((host) => killNode(join(folder, host))))
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
    process.exit(code)
  }
  stopWithProcess({ stop: () => void end(0) })
  process.on('SIGHUP', () => void end(0))
  process.stdout.removeAllListeners('error').on('error', () => void end(0))
  // A script may read no more than the one line, and a full pipe would block the nodes.
  const log = join(folder, 'nodes.log')
  const output = json === true ? createWriteStream(log) : process.stdout
  const shared = [
    `cluster.nodes = ${hosts.map(nameOf).join(', ')}`,
    `cluster.secret = ${randomBytes(24).toString('hex')}`,
    ...(set.some((line) => line.startsWith(timeoutKey)) ? [] : timeoutLines(length)),
    ...set.filter((line) => !isListener(line)),
  ]
  try {
    if (!config['log.console'] || !['info', 'debug'].includes(config['log.console.level'])) {
      throw new Error('the nodes have to log at the level info, which tells when they are ready')
    }
    checkNatsServer(config['cluster.nats_server'])
    const nodes = await Promise.all(
      hosts.map(async (host): Promise<TrialNode> => {
        const command = prepareNode(config, join(folder, host), host, shared)
        return {
          name: nameOf(host),
          pid: await startNode(nameOf(host), command, output, stopChildren.signal),
          amqp: `amqp://${host}:${config['listeners.tcp'][0]?.port}`,
          http: `http://${host}:${config['management.tcp'][0]?.port}`,
          command,
        }
      }),
    )
    process.stdout.write(
      `${json === true ? JSON.stringify({ nodes, log }) : instructions(nodes)}\n`,
    )
    // The trial goes on when all nodes were killed, since they may be started again.
    setInterval(() => {}, 60_000)
  } catch (error) {
    if (!stopChildren.signal.aborted) printError((error as Error).message)
    await end(1)
  }
}

/** Nodes that wait for a processor would take each other for dead, and their takeovers would never end. */
function timeoutLines(nodes: number): string[] {
  const factor = Math.ceil((nodes * (nodes - 1)) / (pairsPerProcessor * availableParallelism()))
  return factor > 1 ? [`${timeoutKey} = ${factor * settings[timeoutKey].default}`] : []
}

function nameOf(host: string): string {
  return `warren@${host}`
}

function isListener(line: string): boolean {
  return rows.some(({ key }) => line.startsWith(key))
}

/** Writes the configuration of a node, and returns the command that starts it. */
function prepareNode(
  config: Config,
  dataDir: string,
  host: string,
  shared: readonly string[],
): string[] {
  const listeners = rows.map(({ key }) => {
    const [first] = config[key]
    return first === undefined ? `${key} = none` : `${key}.default = ${host}:${first.port}`
  })
  const file = `${dataDir}.conf`
  const lines = [...shared, `cluster.node = ${nameOf(host)}`, ...listeners]
  mkdirSync(dataDir, 0o700)
  writeFileSync(file, `${lines.join('\n')}\n`, { mode: 0o600 })
  const program = realpathSync(process.argv[1] ?? '')
  return [process.execPath, program, 'start', '--config', file, '--data-dir', dataDir]
}

/** Resolves with the process id when the node is ready. */
function startNode(
  name: string,
  [program = '', ...args]: readonly string[],
  output: NodeJS.WritableStream,
  signal: AbortSignal,
): Promise<number | undefined> {
  const child = spawn(program, args, {
    stdio: ['ignore', 'pipe', 'inherit'],
    signal,
    killSignal: 'SIGKILL',
  })
  return new Promise((resolve, reject) => {
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (!line.includes('listening: ')) output.write(`${name}  ${line}\n`)
      if (line.includes('ready in ')) resolve(child.pid)
    })
    once(child, 'close').then(([code, cause]) => {
      output.write(`${name}  has ended (${cause ?? `exit code ${code}`})\n`)
      const hint = process.platform === 'darwin' ? macHint : ''
      reject(new Error(`node ${name} could not start${hint}`))
    }, reject)
  })
}

const macHint =
  '. macOS needs `sudo ifconfig lo0 alias 127.0.0.2`, and the same for each further node'

/** Also finds a node that the user has started again: the lock of its directory tells its process id. */
async function killNode(dataDir: string): Promise<void> {
  const lock = await lockDirectory(dataDir).catch(() => undefined)
  if (lock?.kind === 'busy' && lock.pid !== undefined) signalProcess(lock.pid, 'SIGKILL')
  signalNatsServer(natsFolder(dataDir), 'SIGKILL')
}

function instructions(nodes: readonly TrialNode[]): string {
  return [
    '',
    `${nodes.length} nodes are running as one broker. Log in to any of them as guest with the password guest.`,
    ...nodes.flatMap(({ name, pid, amqp, http, command }) => [
      '',
      `${name}   ${amqp}   ${http}`,
      `  kill it:          kill -9 ${pid}`,
      `  start it again:   ${command.join(' ')}`,
    ]),
    '',
    '`warren cluster status` shows which shard groups each node leads and holds. While the first node is',
    'down, add `--host 127.0.0.2`. The queues of a group work as long as a majority of its holders runs.',
    'Ctrl-C ends all nodes and removes their data.',
    '',
  ].join('\n')
}
