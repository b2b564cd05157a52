// Health checks for scripts and probes. The exit code is 0 if a check succeeds.

import { isItem, path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Report } from '../output/result.ts'
import { pause } from '../pause.ts'
import type { Call, Verb } from '../verb.ts'
import {
  alarmLine,
  alarmsOf,
  itemsOf,
  listenerLine,
  ownListeners,
  ownNode,
  sizeText,
} from './overview.ts'

/** Runs one of the health checks of the HTTP API. */
export async function check(call: Call, at: string, well: string): Promise<Report> {
  const { status, body } = await call.api.send('GET', `/health/checks/${at}`)
  if (status === 200) return { text: well, value: { result: 'ok' } }
  // The check was not run, for example because of a wrong password. This throws the reason.
  if (status !== 503) await call.api.get(`/health/checks/${at}`)
  const found = isItem(body) ? body : {}
  const alarms = itemsOf(found['alarms']).map(({ node, resource }) =>
    alarmLine({ node: String(node), resource: resource === 'memory' ? 'memory' : 'disk' }),
  )
  const others = found['ports'] ?? found['protocols']
  const reason = String(found['reason'] ?? 'the check has failed')
  const listening = Array.isArray(others)
    ? `${reason}. There are listeners for ${others.join(', ')}`
    : reason
  const queues = itemsOf(found['queues']).map(
    ({ name, virtual_host: vhost }) => `queue '${name}' in vhost '${vhost}'`,
  )
  return {
    text: alarms.join('\n') || [listening, ...queues].join('\n'),
    value: { ...found, result: 'error' },
    exitCode: exitCodes.unavailable,
  }
}

/** Makes a verb such as `check_local_alarms`, which by default runs the health check `local-alarms`. */
function checkVerb(
  name: string,
  about: string,
  banner: string,
  well: string,
  at = name.replace('check_', '').replaceAll('_', '-'),
): Verb {
  return {
    name,
    about,
    banner: ({ node }) => banner.replace('NODE', node),
    run: (call) => check(call, at, well.replace('NODE', call.node)),
  }
}

export const healthVerbs: readonly Verb[] = [
  {
    name: 'ping',
    about: 'see whether a broker answers at all',
    banner: ({ node, timeoutMs }) => `Will ping ${node}. Timeout: ${timeoutMs} ms.`,
    run: async ({ api }) => {
      // Any answer shows that the broker is there, even a refusal.
      await api.send('GET', '/whoami')
      return 'Ping succeeded'
    },
  },
  ...['check_running', 'await_startup', 'wait', 'is_running'].map(runningVerb),
  {
    name: 'is_booting',
    about: 'see whether a node answers but cannot serve, as while it waits for its cluster',
    banner: ({ node }) => `Asking node ${node} for its boot status ...`,
    run: async (call) =>
      (await serves(call))
        ? answer(false, `${brokerName(call)} is fully booted`)
        : answer(true, `${brokerName(call)} is booting`),
  },
  checkVerb(
    'check_alarms',
    'fail if any node has too little memory or disk',
    'Asking node NODE to report any local resource alarms ...',
    'Node NODE reported no alarms, local or clusterwide',
  ),
  checkVerb(
    'check_local_alarms',
    'fail if this node has too little memory or disk',
    'Asking node NODE to report any local resource alarms ...',
    'Node NODE reported no local alarms',
  ),
  checkVerb(
    'check_virtual_hosts',
    'fail if a virtual host cannot be used',
    'Checking if all vhosts are running on node NODE ...',
    'Node NODE reported all vhosts as running',
  ),
  checkVerb(
    'node_health_check',
    'fail unless the node serves clients',
    'Checking health of node NODE ...',
    'Health check passed',
    'is-in-service',
  ),
  ...['', '_with_data'].map((ending) =>
    checkVerb(
      `check_if_metadata_store_is_initialized${ending}`,
      `fail unless the node has read what is declared${ending && ', and has a virtual host'}`,
      'Checking if metadata store was initialized on node NODE ...',
      'Metadata store on node NODE has completed its initialization',
      `metadata-store/initialized${ending && '/with-data'}`,
    ),
  ),
  checkVerb(
    'has_reached_target_cluster_size',
    'fail unless the cluster has as many nodes as it is meant to',
    'Checking if the cluster of node NODE has reached its target size ...',
    'The cluster has reached its target size',
    'reached-target-cluster-size',
  ),
  {
    name: 'check_for_quorum_queues_without_an_elected_leader',
    about: 'fail if a quorum queue has no leader',
    arguments: [{ name: 'pattern', about: 'for the names of the queues' }],
    options: { 'across-all-vhosts': { about: 'in all virtual hosts' } },
    banner: (_, pattern) => `Checking the leaders of quorum queues that match ${pattern} ...`,
    run: (call, pattern = '') => {
      const where = call.has('across-all-vhosts') ? '/all-vhosts' : path`/vhost/${call.vhost}`
      const at = `quorum-queues-without-elected-leaders${where}${path`/pattern/${pattern}`}`
      return check(call, at, 'All of these quorum queues have a leader')
    },
  },
  {
    name: 'check_if_any_deprecated_features_are_used',
    about: 'fail if a feature that will go is in use',
    banner: () => 'Checking if any deprecated features are used ...',
    run: async ({ api }) => {
      const used = (await api.list('/deprecated-features/used')).map(({ name }) => name)
      if (used.length === 0)
        return { text: 'Cluster reported no deprecated features in use', value: { result: 'ok' } }
      return {
        text: used.join('\n'),
        value: { result: 'error', deprecated_features: used },
        exitCode: exitCodes.unavailable,
      }
    },
  },
  {
    name: 'check_port_listener',
    about: 'fail if the broker does not listen on a port',
    arguments: [{ name: 'port' }],
    examples: ['check_port_listener 5672'],
    banner: ({ node }, port) =>
      `Asking node ${node} if there's an active listener on port ${port} ...`,
    run: (call, port = '') =>
      check(
        call,
        path`port-listener/${port}`,
        `A listener for port ${port} is running on node ${call.node}.`,
      ),
  },
  {
    name: 'check_protocol_listener',
    about: 'fail if the broker does not listen for a protocol',
    arguments: [
      { name: 'protocol', choices: ['amqp', 'amqps', 'mqtt', 'stomp', 'stream', 'http'] },
    ],
    banner: ({ node }, protocol) =>
      `Asking node ${node} if there's an active listener for protocol ${protocol} ...`,
    run: (call, protocol = '') =>
      check(
        call,
        path`protocol-listener/${protocol}`,
        `A listener for protocol ${protocol} is running on node ${call.node}.`,
      ),
  },
  {
    name: 'check_certificate_expiration',
    about: 'fail if a certificate of the broker ends soon',
    options: {
      within: { value: 'number', about: 'how soon (4)' },
      unit: { value: 'unit', about: 'days, weeks, months or years (weeks)' },
    },
    banner: ({ node }) => `Checking certificate expiration on node ${node} ...`,
    run: (call) =>
      check(
        call,
        path`certificate-expiration/${call.option('within') ?? '4'}/${call.option('unit') ?? 'weeks'}`,
        'No certificates are expiring',
      ),
  },
  {
    name: 'check_port_connectivity',
    about:
      'connect to every port on which the broker listens; fail if one cannot be reached from here',
    options: { address: { value: 'host', about: 'connect to this host' } },
    banner: ({ node }) => `Testing TCP connections to all active listeners on node ${node} ...`,
    run: async (call) => {
      const listeners = ownListeners(await call.api.item('/overview'))
      // This port is for other nodes of the cluster.
      const forClients = listeners.filter(({ protocol }) => protocol !== 'clustering')
      const host = call.option('address') ?? call.target.host
      const reached = await Promise.all(forClients.map(({ port }) => canConnect(host, port)))
      const failed = forClients.filter((_, index) => reached[index] === false)
      const ports = forClients.map(({ port }) => port).join(', ')
      if (failed.length === 0)
        return {
          text: `Successfully connected to ports ${ports} on node ${call.node}.`,
          value: { result: 'ok', node: call.node, listeners: forClients },
        }
      return {
        text: ['These listeners cannot be reached:', ...failed.map(listenerLine)].join('\n'),
        value: { result: 'error', node: call.node, failures: failed },
        exitCode: exitCodes.unavailable,
      }
    },
  },
  {
    name: 'alarms',
    about: 'show which nodes have too little memory or disk',
    banner: ({ node }) => `Asking node ${node} to report any known resource alarms ...`,
    run: async ({ api, node }) => {
      const alarms = alarmsOf(await api.list('/nodes'))
      const text = alarms.map(alarmLine).join('\n')
      return {
        text: text || `Node ${node} reported no alarms, local or clusterwide`,
        value: { result: 'ok', node, alarms },
      }
    },
  },
  {
    name: 'listeners',
    about: 'show on which ports the broker listens, and for which protocols',
    banner: ({ node }) => `Asking node ${node} to report its protocol listeners ...`,
    run: async ({ api, node }) => {
      const listeners = ownListeners(await api.item('/overview'))
      return {
        text: listeners.map(listenerLine).join('\n'),
        value: { result: 'ok', node, listeners },
      }
    },
  },
  {
    name: 'server_version',
    about: 'print which version of RabbitMQ the broker behaves as',
    banner: ({ node }) => `Asking node ${node} for its RabbitMQ version...`,
    run: async ({ api }) => String((await api.item('/overview'))['rabbitmq_version']),
  },
  {
    name: 'memory_breakdown',
    about: 'show what the memory is used for',
    options: { unit: { value: 'unit', about: '', ignored: true } },
    banner: ({ node }) => `Reporting memory breakdown on node ${node}...`,
    run: async ({ api }) => memoryReport(api),
  },
]

async function memoryReport(api: Call['api']): Promise<Report> {
  const { overview } = await ownNode(api)
  const { memory } = await api.item(path`/nodes/${String(overview['node'])}/memory`)
  const parts = Object.entries(isItem(memory) ? memory : {}).filter(
    (part): part is [string, number] => typeof part[1] === 'number',
  )
  const total = parts.reduce((sum, [, bytes]) => sum + bytes, 0)
  const share = (bytes: number): number => Math.round((bytes / Math.max(1, total)) * 10000) / 100
  const lines = parts
    .sort(([, one], [, other]) => other - one)
    .map(([name, bytes]) => `${name}: ${sizeText(bytes)} (${share(bytes)} %)`)
  const value = parts.map(([name, bytes]) => [name, { bytes, percentage: share(bytes) }])
  return { text: lines.join('\n'), value: Object.fromEntries(value) }
}

/** How long `wait` and `await_startup` wait without `--timeout`. */
const startupMs = 300_000

/** `wait` and `await_startup` try again until the broker answers. The other verbs try once. */
function runningVerb(name: string): Verb {
  const waits = name === 'wait' || name === 'await_startup'
  return {
    name,
    about: waits ? 'wait until the broker has started' : 'see whether the broker has started',
    ...(name === 'wait'
      ? {
          arguments: [{ name: 'pidfile', about: 'is not looked at', optional: true }],
          options: { pid: { value: 'pid', short: 'P', about: '', ignored: true } },
        }
      : {}),
    banner: ({ node, tool }) =>
      waits
        ? `Waiting for node ${node} to start ...`
        : `Checking if ${tool === 'warren' ? 'the broker' : 'RabbitMQ'} is running on node ${node} ...`,
    run: async (call) => {
      const broker = brokerName(call)
      const waitMs = call.has('timeout') ? call.timeoutMs : startupMs
      const end = Date.now() + waitMs
      while (!(await isRunning(call))) {
        if (name === 'is_running') return answer(false, `${broker} is not running`)
        if (!waits || Date.now() >= end)
          throw new CliError(
            `${broker} is not running or has not fully booted yet`,
            waits ? exitCodes.tryLater : exitCodes.unavailable,
          )
        await pause(250)
      }
      const text = `${broker} is fully booted and running`
      return name === 'is_running' ? answer(true, text) : text
    },
  }
}

function answer(result: boolean, message: string): Report {
  return { text: message, value: { result, message } }
}

function brokerName({ node, tool }: Call): string {
  return `${tool === 'warren' ? 'The broker' : 'RabbitMQ'} on node ${node}`
}

/** A refused login is enough: the API answers only when clients can connect. */
async function serves({ api }: Call): Promise<boolean> {
  return (await api.send('GET', '/overview')).status < 500
}

async function isRunning(call: Call): Promise<boolean> {
  try {
    return await serves(call)
  } catch (error) {
    if (error instanceof CliError) return false
    throw error
  }
}

async function canConnect(host: string, port: number): Promise<boolean> {
  const { connect } = await import('node:net')
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: 5000 })
    const end = (connected: boolean): void => {
      socket.destroy()
      resolve(connected)
    }
    socket.on('connect', () => end(true))
    socket.on('timeout', () => end(false))
    socket.on('error', () => end(false))
  })
}
