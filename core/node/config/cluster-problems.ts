// Finds sizes of a cluster that cannot be, and single nodes that were meant to join one.

import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { isClustered, usesKubernetes } from '../../../shared/config/cluster-settings.ts'
import type { Config, ConfigKey } from '../../../shared/config/schema.ts'

type Complain = (key: ConfigKey, text: string) => void

export function findClusterProblems(config: Config, complain: Complain): void {
  if (config['cluster.nodes'] === '') checkList(config, complain)
  const key = 'cluster_formation.target_cluster_size_hint'
  if (config[key] > 2) return
  if (config[key] === 2 || isClustered(config) || isFurtherPod(config))
    complain(key, `${key} must be from 3 to 15 for a cluster, and 1 is only for a single node`)
}

/** It would be a broker of its own behind the same service. */
function isFurtherPod(config: Config): boolean {
  if (!usesKubernetes(config)) return false
  const seed = config['cluster_formation.k8s.seed_node']
  if (seed !== '') return !isThisNode(config, seed)
  const [, host = hostname()] = config['cluster.node'].split('@')
  const [, number] = /^[^.]+-(\d+)(\.|$)/.exec(host) ?? []
  return Number(number) > config['cluster_formation.k8s.ordinal_start']
}

function checkList(config: Config, complain: Complain): void {
  const key = 'cluster_formation.classic_config.nodes'
  const [first, second, third] = config[key]
  if (first === undefined || third !== undefined) return
  const forOne = 'For a single node, remove the list'
  if (second !== undefined) {
    complain(
      key,
      `${key} names two nodes, which have no majority once either fails. ${forOne}. For a cluster, add a third: ${key}.3 = rabbit@HOST`,
    )
  } else if (!isThisNode(config, first)) {
    complain(
      key,
      `${key} names only ${first}, which is not this node, so the two would be brokers of their own. ${forOne}. For a cluster, list at least three nodes: cluster.nodes = ${first},rabbit@HOST2,rabbit@HOST3`,
    )
  }
}

function isThisNode(config: Config, node: string): boolean {
  const [name, host = ''] = node.split('@')
  const [ownName, ownHost] = config['cluster.node'].split('@')
  if (ownName !== '' && ownName !== name) return false
  return host === ownHost || host === 'localhost' || isThisMachine(host)
}

export function isThisMachine(host: string): boolean {
  if (isIP(host) === 0) return host.split('.')[0] === hostname().split('.')[0]
  return Object.values(networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === host),
  )
}
