// The limits at which the registry refuses a connection, a channel or a declaration.

/** What each limit counts. Those of the node have the names of their settings. */
export const countedBy = {
  'max-connections': 'connection',
  'max-channels': 'channel',
  'max-queues': 'queue',
  max_connections: 'connection',
  cluster_queue_limit: 'queue',
  cluster_exchange_limit: 'exchange',
  vhost_max: 'vhost',
} as const

export interface Limit {
  readonly scope: 'node' | 'vhost' | 'user'
  /** The name of the vhost or the user; empty for the node. */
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

/** It changes with the value, since a new one has refused nobody yet. */
export function limitKey({ max, name, owner, scope }: Limit): string {
  return `${scope} ${name} ${max} ${owner}`
}
