// Reads from the configuration which nodes a cluster has, and which of them this one is.

import { scryptSync } from 'node:crypto'
import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { configuredNodes } from '../../shared/config/cluster-settings.ts'
import type { Config } from '../../shared/config/schema.ts'

export interface NodeAddress {
  readonly name: string
  readonly host: string
  readonly port: number
}

export interface ClusterPlan {
  /** Sorted by name, so that all nodes number them alike. */
  readonly nodes: readonly NodeAddress[]
  readonly own: NodeAddress
  /** Where this node listens for the others; undefined for all interfaces. */
  readonly bindHost: string | undefined
  readonly timeoutMs: number
}

const secretLengthMin = 16

/** Throws an Error that says what is wrong with the settings. */
export function planCluster(config: Config): ClusterPlan {
  if (process.platform === 'win32') throw new Error('clusters do not run on Windows')
  const nodes = configuredNodes(config).map((text) => parseNode(text, config['cluster.port']))
  nodes.sort((a, b) => (a.name < b.name ? -1 : 1))
  if (nodes.length !== 3 && nodes.length !== 5) {
    throw new Error(`a cluster has three or five nodes, but cluster.nodes names ${nodes.length}`)
  }
  const distinct = new Set(nodes.flatMap(({ name, host, port }) => [name, `${host}:${port}`]))
  if (distinct.size < 2 * nodes.length) {
    throw new Error('each of cluster.nodes needs a name and an address of its own')
  }
  if (config['cluster.secret'].length < secretLengthMin) {
    throw new Error(
      `a cluster needs cluster.secret, a random text of at least ${secretLengthMin} characters that is the same on all nodes`,
    )
  }
  const own = findOwn(nodes, config['cluster.node'])
  // On many systems the own host name resolves to a loopback address, which the others cannot reach.
  const bindHost = isIP(own.host) !== 0 || own.host === 'localhost' ? own.host : undefined
  return { nodes, own, bindHost, timeoutMs: config['cluster.failure_timeout'] }
}

export function namesOf({ nodes }: ClusterPlan): string {
  return nodes.map(({ name }) => name).join(', ')
}

/** Derives a key from the secret. The key for one purpose tells nothing about that for another. */
export function deriveKey(config: Pick<Config, 'cluster.secret'>, purpose: string): Buffer {
  return scryptSync(config['cluster.secret'], `warren ${purpose}`, 32, { N: 2048 })
}

function parseNode(text: string, usualPort: number): NodeAddress {
  const [, name, host, port = usualPort] =
    /^([\w-]{1,64}@([\w.-]{1,253}))(?::([1-9]\d*))?$/.exec(text) ?? []
  if (name === undefined || host === undefined || Number(port) > 65533) {
    throw new Error(`cluster.nodes: '${text}' is not of the form name@host or name@host:port`)
  }
  return { name, host, port: Number(port) }
}

function findOwn(nodes: readonly NodeAddress[], given: string): NodeAddress {
  const [own, second] = nodes.filter(({ name, host }) =>
    given === '' ? isThisMachine(host) : name === given,
  )
  if (own !== undefined && second === undefined) return own
  const problem =
    given === ''
      ? `the host name ${hostname()} does not tell which node this is`
      : `${given} is not in cluster.nodes`
  throw new Error(
    `${problem}: set cluster.node to one of ${nodes.map(({ name }) => name).join(', ')}`,
  )
}

function isThisMachine(host: string): boolean {
  if (isIP(host) === 0) return host.split('.')[0] === hostname().split('.')[0]
  return Object.values(networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === host),
  )
}
