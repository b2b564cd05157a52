// Finds sizes of a cluster that cannot be.

import { hostname } from 'node:os'
import { isClustered, usesKubernetes } from '../../shared/config/cluster-settings.ts'
import type { Config, ConfigKey } from '../../shared/config/schema.ts'

export function findClusterProblems(
  config: Config,
  complain: (key: ConfigKey, text: string) => void,
): void {
  const key = 'cluster_formation.target_cluster_size_hint'
  if (config[key] > 2) return
  const [, host = hostname()] = config['cluster.node'].split('@')
  // A further pod would be a broker of its own behind the same service.
  const isFurtherPod = usesKubernetes(config) && /^[^.]+-[1-9]\d*(\.|$)/.test(host)
  if (config[key] === 2 || isClustered(config) || isFurtherPod)
    complain(key, `${key} must be from 3 to 5 for a cluster, and 1 is only for a single node`)
}
