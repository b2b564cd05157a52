/**
 * RabbitMQ as the peer: installed on this machine, or in a folder made for it.
 *
 * A folder keeps the machine as it is, and fixes the version. On Debian or Ubuntu, as root:
 *
 *   apt-get install debootstrap
 *   debootstrap --variant=minbase --include=rabbitmq-server trixie /opt/trixie
 *   cp /etc/hosts /opt/trixie/etc/hosts     # each connection looks the host name up
 *   mount -t proc proc /opt/trixie/proc
 *   mount --rbind /dev /opt/trixie/dev
 *   WARREN_BENCH_RABBITMQ_ROOT=/opt/trixie npm run bench
 *
 * Either way it runs with a data folder, node name and name server (epmd) of its own, on the
 * loopback only, with RabbitMQ's defaults otherwise, and is stopped at the end.
 */

import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { writeSelfSigned } from '../../core/cli/self-signed.ts'
import { freePort } from '../../test/support/free-port.ts'
import type { Target } from '../load/connection.ts'
import type { Broker, Command } from './broker.ts'
import { launchBroker } from './broker.ts'

/** Booting the Erlang machine and a fresh database takes 5 to 10 s on two cores. */
const READY_TIMEOUT_MS = 90_000

/** Where RabbitMQ is, or undefined: `root` is '/' when it is installed on the machine itself. */
export type RabbitmqInstallation = { readonly root: string; readonly server: string }

/** Looks into WARREN_BENCH_RABBITMQ_ROOT first, then at the PATH. */
export function findRabbitmq(env: NodeJS.ProcessEnv): RabbitmqInstallation | undefined {
  const root = env['WARREN_BENCH_RABBITMQ_ROOT']
  if (root !== undefined && root !== '') {
    const server = '/usr/lib/rabbitmq/bin/rabbitmq-server'
    if (!existsSync(join(root, server))) throw new Error(`no RabbitMQ in ${root}`)
    return { root, server }
  }
  // Debian's wrapper on the PATH changes user and ignores the environment; prefer what it calls.
  const folders = ['/usr/lib/rabbitmq/bin', ...(env['PATH'] ?? '').split(delimiter)]
  const server = folders.map((folder) => join(folder, 'rabbitmq-server')).find(existsSync)
  return server === undefined ? undefined : { root: '/', server }
}

/** One node of a cluster, whose nodes share a name server. */
export type RabbitmqMember = {
  readonly name: string
  readonly names: readonly string[]
  readonly epmdPort: number
}

/** Starts it on free ports with an empty data folder; with `http`, also its HTTP API, TLS, shovels and federation. */
export async function startRabbitmq(
  installation: RabbitmqInstallation,
  http = false,
  member?: RabbitmqMember,
): Promise<Broker> {
  const { root, server } = installation
  const [port, epmdPort, distPort] = [
    await freePort(),
    member?.epmdPort ?? (await freePort()),
    await freePort(),
  ]
  mkdirSync(join(root, 'tmp'), { recursive: true })
  const folder = mkdtempSync(join(root, 'tmp', 'warren-bench-rabbitmq-'))
  const inside = root === '/' ? folder : folder.slice(root.replace(/\/$/, '').length)
  mkdirSync(join(folder, 'home'))
  const ports = await configure(folder, inside, http)
  const env = environment(inside, port, epmdPort, distPort)
  if (member !== undefined) joinCluster(member, folder, env)
  const names = startNames(root, epmdPort, env)
  const endNames = (): boolean => names.kill()
  process.once('exit', endNames)
  const inRoot = (program: string): Command =>
    root === '/'
      ? { command: program, args: [], env }
      : { command: 'chroot', args: [root, program], env }
  return launchBroker({
    label: 'RabbitMQ',
    ...inRoot(server),
    port,
    ports,
    // Plugins of others have these.
    lacks: ({ mode }) => mode === 'library-delay' || mode === 'library-deduplication',
    control: inRoot(join(dirname(server), 'rabbitmqctl')),
    readyTimeoutMs: READY_TIMEOUT_MS,
    pid: () => erlangPid(join(folder, 'pid')),
    cleanUp: () => {
      process.off('exit', endNames)
      endNames()
      rmSync(folder, { recursive: true, force: true })
    },
  })
}

/** Writes its files into `folder`, which it knows as `inside`, and returns the ports of its further protocols. */
async function configure(folder: string, inside: string, http: boolean): Promise<Partial<Target>> {
  const [stompPort, webStompPort] = [await freePort(), await freePort()]
  const [streamPort, mqttPort, webMqttPort] = [await freePort(), await freePort(), await freePort()]
  const more = http
    ? {
        managementPort: await freePort(),
        prometheusPort: await freePort(),
        tlsPort: await freePort(),
      }
    : undefined
  const plugins = ['stomp', 'web_stomp', 'stream', 'mqtt', 'web_mqtt']
  const settings = [
    'log.console = true',
    'log.console.level = error',
    `stomp.listeners.tcp.1 = 127.0.0.1:${stompPort}`,
    'web_stomp.tcp.ip = 127.0.0.1',
    `web_stomp.tcp.port = ${webStompPort}`,
    `stream.listeners.tcp.1 = 127.0.0.1:${streamPort}`,
    `mqtt.listeners.tcp.1 = 127.0.0.1:${mqttPort}`,
    'web_mqtt.tcp.ip = 127.0.0.1',
    `web_mqtt.tcp.port = ${webMqttPort}`,
  ]
  if (more !== undefined) {
    writeSelfSigned([], { dir: folder, days: '365' })
    plugins.push('management', 'prometheus', 'shovel_management', 'federation_management')
    settings.push(
      'management.tcp.ip = 127.0.0.1',
      `management.tcp.port = ${more.managementPort}`,
      'prometheus.tcp.ip = 127.0.0.1',
      `prometheus.tcp.port = ${more.prometheusPort}`,
      `listeners.ssl.1 = 127.0.0.1:${more.tlsPort}`,
      `ssl_options.certfile = ${inside}/server.pem`,
      `ssl_options.keyfile = ${inside}/server.key`,
      'ssl_options.verify = verify_none',
    )
  }
  writeFileSync(
    join(folder, 'enabled_plugins'),
    `[${plugins.map((name) => `rabbitmq_${name}`)}].\n`,
  )
  writeFileSync(join(folder, 'rabbitmq.conf'), `${settings.join('\n')}\n`)
  return { stompPort, webStompPort, streamPort, mqttPort, webMqttPort, ...more }
}

function joinCluster(
  { name, names }: RabbitmqMember,
  folder: string,
  env: NodeJS.ProcessEnv,
): void {
  const lines = names.map(
    (each, i) => `cluster_formation.classic_config.nodes.${i + 1} = ${each}\n`,
  )
  appendFileSync(join(folder, 'rabbitmq.conf'), lines.join(''))
  writeFileSync(join(folder, 'home', '.erlang.cookie'), clusterCookie, { mode: 0o400 })
  env['RABBITMQ_NODENAME'] = name
}

const clusterCookie = crypto.randomUUID()

/** epmd as our child: RabbitMQ would leave one running, and on all interfaces. */
function startNames(root: string, port: number, env: NodeJS.ProcessEnv): ChildProcess {
  const epmd = ['epmd', '-address', '127.0.0.1', '-port', String(port)]
  const [command = 'epmd', ...args] = root === '/' ? epmd : ['chroot', root, ...epmd]
  return spawn(command, args, { env, stdio: 'ignore' }).on('error', () => {})
}

function environment(
  folder: string,
  port: number,
  epmdPort: number,
  distPort: number,
): NodeJS.ProcessEnv {
  return {
    PATH: process.env['PATH'],
    LANG: 'C.UTF-8',
    HOME: `${folder}/home`,
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: String(epmdPort),
    RABBITMQ_NODENAME: `warren-bench-${port}@localhost`,
    RABBITMQ_NODE_IP_ADDRESS: '127.0.0.1',
    RABBITMQ_NODE_PORT: String(port),
    RABBITMQ_DIST_PORT: String(distPort),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    RABBITMQ_MNESIA_BASE: `${folder}/mnesia`,
    RABBITMQ_LOG_BASE: `${folder}/log`,
    RABBITMQ_CONFIG_FILE: `${folder}/rabbitmq.conf`,
    RABBITMQ_ENABLED_PLUGINS_FILE: `${folder}/enabled_plugins`,
    RABBITMQ_PID_FILE: `${folder}/pid`,
  }
}

function erlangPid(file: string): number | undefined {
  try {
    return Number(readFileSync(file, 'utf8').trim()) || undefined
  } catch {
    return undefined
  }
}
