// The limits at which the registry refuses a connection, a channel or a declaration.

import { nodeNameVariable } from './node-name.ts'

/** What each limit counts. Those of the node have the names of their settings. */
export const countedBy = {
  'max-connections': 'connection',
  'max-channels': 'channel',
  'max-queues': 'queue',
  max_connections: 'connection',
  'mqtt.max_connections': 'connection',
  'stomp.max_connections': 'connection',
  'stream.max_connections': 'connection',
  channel_max_per_node: 'channel',
  cluster_queue_limit: 'queue',
  cluster_exchange_limit: 'exchange',
  vhost_max: 'vhost',
} as const

export interface Limit {
  readonly scope: 'node' | 'vhost' | 'user'
  /** The name of the vhost or the user. For the node it is empty, unless each node of a cluster counts its own. */
  readonly owner: string
  readonly name: keyof typeof countedBy
  readonly max: number
}

/** What a limit has refused since it last had a long pause. Times are milliseconds since 1970. */
export interface LimitRefusals extends Limit {
  readonly count: number
  readonly firstAt: number
  readonly lastAt: number
}

export function nodeLimit(name: Limit['name'], max: number): Limit {
  return { scope: 'node', owner: '', name, max }
}

/** Each node of a cluster has its own count for these, and may have its own value. */
export const ownLimitNames = [
  'mqtt.max_connections',
  'stomp.max_connections',
  'stream.max_connections',
  'channel_max_per_node',
] as const

/** Such a limit of this node; undefined if there is none. Gateways send it along with what counts for it. */
export function ownLimit(
  settings: Readonly<Record<string, unknown>>,
  name: (typeof ownLimitNames)[number],
): Limit | undefined {
  const max = settings[name]
  if (typeof max !== 'number' || max === Number.POSITIVE_INFINITY) return undefined
  return { scope: 'node', owner: process.env[nodeNameVariable] ?? '', name, max }
}

/** It changes with the value, since a new one has refused nobody yet. */
export function limitKey({ max, name, owner, scope }: Limit): string {
  return `${scope} ${name} ${max} ${owner}`
}
