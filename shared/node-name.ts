// The name of a node, as its API gives it and as it stands in what the node publishes itself.

/** In a cluster, the threads of the broker find the name of their node in this environment variable. */
export const nodeNameVariable = 'WARREN_CLUSTER_NODE'

/** `hostname` is that of the machine. */
export function nodeNameOn(hostname: string): string {
  return process.env[nodeNameVariable] || `warren@${hostname.split('.')[0] ?? ''}`
}
