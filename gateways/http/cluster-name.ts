// The name and the tags of the cluster, for the API and for metrics.

import type { Api } from './api.ts'

/** RabbitMQ keeps the name that operators give in this global parameter. */
export const clusterNameParameter = 'cluster_name'

/** The name that operators have given the cluster, or else that of the configuration. */
export function clusterNameOf({ settings, topology }: Api): string {
  const given = topology.globalParameters.get(clusterNameParameter)
  return typeof given === 'string' ? given : settings.cluster_name
}

export const clusterTagsParameter = 'cluster_tags'

/** The tags of the configuration, and over them those that operators have set as a global parameter. */
export function clusterTagsOf({ settings, topology }: Api): object {
  const given = topology.globalParameters.get(clusterTagsParameter)
  const isTable = typeof given === 'object' && !Array.isArray(given)
  return { ...Object.fromEntries(settings.cluster_tags), ...(isTable && given) }
}
