// Finds the nodes that the configuration names, in a list, by DNS or as pods, and which of them this one is.

import { scryptSync } from 'node:crypto'
import { lookup, lookupService } from 'node:dns/promises'
import { isIP } from 'node:net'
import { hostname } from 'node:os'
import { clusterSize } from '../../../shared/cluster.ts'
import {
  configuredNodes,
  usesDns,
  usesKubernetes,
} from '../../../shared/config/cluster-settings.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { isThisMachine } from '../../node/config/cluster-problems.ts'
import type { LoadedConfig } from '../../node/config/load.ts'
import { isSet } from '../../node/config/resolution.ts'
import type { MemberList, NodeAddress } from '../rules/member-list.ts'

export interface ClusterPlan {
  /** It is replaced when a node joins or leaves. */
  members: MemberList
  readonly own: NodeAddress
  readonly timeoutMs: number
}

/** The nodes that a node asks at its first start. It is one of them. */
export interface Seeds {
  readonly nodes: readonly NodeAddress[]
  readonly own: NodeAddress
}

const secretLengthMin = 16

/** Throws an Error that says what is wrong with the settings. Returns the seeds, unless DNS has them. */
export function readSeeds(config: Config): Seeds | undefined {
  if (process.platform === 'win32') throw new Error('clusters do not run on Windows')
  if (config['cluster.secret'].length < secretLengthMin) {
    throw new Error(
      `a cluster needs cluster.secret, a random text of at least ${secretLengthMin} characters that is the same on all nodes`,
    )
  }
  if (usesDns(config)) {
    if (config['cluster_formation.dns.hostname'] !== '') return undefined
    throw new Error('discovery by DNS needs cluster_formation.dns.hostname')
  }
  const listed = configuredNodes(config)
  const names = listed.length === 0 && usesKubernetes(config) ? podsOf(config) : listed
  const nodes = names.map((text) => parseNode(text, config['cluster.port']))
  if (nodes.length < clusterSize.min || nodes.length > clusterSize.max) {
    throw new Error(
      `a cluster has ${clusterSize.min} to ${clusterSize.max} nodes, but cluster.nodes names ${nodes.length}`,
    )
  }
  return seedsOf(nodes, config['cluster.node'], ({ host }) => isThisMachine(host))
}

/** Unless `cluster.leaders` is set, each founder gets a group to lead. */
export function groupsOfNewCluster({ config, lines }: LoadedConfig): number {
  if (isSet(lines, 'cluster.leaders')) return config['cluster.leaders']
  return configuredNodes(config).length || config['cluster_formation.target_cluster_size_hint']
}

/** Throws as long as DNS does not name this node. As in RabbitMQ, all names have the same part before the @. */
export async function lookUpSeeds(config: Config): Promise<Seeds> {
  const given = config['cluster.node']
  const found = await lookup(config['cluster_formation.dns.hostname'], { all: true, family: 4 })
  const addresses = [...new Set(found.map(({ address }) => address))]
  const nodes = await Promise.all(
    addresses.map(async (address) => {
      const { hostname: host } = await lookupService(address, 0)
      return parseNode(`${given.split('@')[0] || 'warren'}@${host}`, config['cluster.port'])
    }),
  )
  return seedsOf(nodes, given.includes('@') ? given : '', (node) =>
    isThisMachine(addresses[nodes.indexOf(node)] as string),
  )
}

/** Where a node listens for the others; undefined for all interfaces. */
export function bindHostOf({ host }: NodeAddress, given = ''): string | undefined {
  if (given !== '') return given
  // On many systems the own host name resolves to a loopback address, which the others cannot reach.
  return isIP(host) !== 0 || host === 'localhost' ? host : undefined
}

/** Derives a key from the secret. The key for one purpose tells nothing about that for another. */
export function deriveKey(config: Pick<Config, 'cluster.secret'>, purpose: string): Buffer {
  return scryptSync(config['cluster.secret'], `warren ${purpose}`, 32, { N: 2048 })
}

/** The names of a StatefulSet's pods differ only in their numbers. A pod beyond the founders asks to join. */
function podsOf(config: Config): string[] {
  const own = config['cluster.node']
  const seed = config['cluster_formation.k8s.seed_node'] || own
  const first = config['cluster_formation.k8s.ordinal_start']
  const [, head, domain] = /^(.+@[^.]+-)\d+(\..+)$/.exec(seed) ?? []
  const pods = Array.from({ length: clusterSize.max }, (_, at) => `${head}${first + at}${domain}`)
  if (!pods.includes(seed) || !own.includes('@')) {
    throw new Error(
      `discovery in Kubernetes needs cluster.node or RABBITMQ_NODENAME, and any seed_node, in the form name@pod-N.service, with N from ${first} to ${first + clusterSize.max - 1}`,
    )
  }
  const length = Math.max(
    config['cluster_formation.target_cluster_size_hint'],
    pods.indexOf(own) + 1,
  )
  return [...new Set([...pods.slice(0, length), own])]
}

function parseNode(text: string, usualPort: number): NodeAddress {
  const [, name, host, port = usualPort] =
    /^([\w-]{1,64}@([\w.-]{1,253}))(?::([1-9]\d*))?$/.exec(text) ?? []
  if (name === undefined || host === undefined || Number(port) > 65533) {
    throw new Error(`cluster.nodes: '${text}' is not of the form name@host or name@host:port`)
  }
  return { name, host, port: Number(port) }
}

function seedsOf(
  nodes: readonly NodeAddress[],
  given: string,
  isHere: (node: NodeAddress) => boolean,
): Seeds {
  const distinct = new Set(nodes.flatMap(({ name, host, port }) => [name, `${host}:${port}`]))
  if (distinct.size < 2 * nodes.length) {
    throw new Error('each node of a cluster needs a name and an address of its own')
  }
  const [own, second] = nodes.filter((node) => (given === '' ? isHere(node) : node.name === given))
  if (own !== undefined && second === undefined) return { nodes, own }
  const problem =
    given === ''
      ? `the host name ${hostname()} does not tell which node this is`
      : `${given} is not among the nodes`
  throw new Error(
    `${problem}: set cluster.node to one of ${nodes.map(({ name }) => name).join(', ')}`,
  )
}
