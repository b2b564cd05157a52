// The name of the cluster, for the API and for metrics.

import type { Api } from './api.ts'

/** RabbitMQ keeps the name that operators give in this global parameter. */
export const clusterNameParameter = 'cluster_name'

/** The name that operators have given the cluster, or else that of the configuration. */
export function clusterNameOf({ settings, topology }: Api): string {
  const given = topology.globalParameters.get(clusterNameParameter)
  return typeof given === 'string' ? given : settings.cluster_name
}
