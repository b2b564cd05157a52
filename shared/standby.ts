// What a primary knows of its standby at another site (core/cluster/node/standby/), and how that is put into words.

import type { Refusal } from './errors.ts'
import { channelRefusal } from './errors.ts'

export interface StandbyStatus {
  readonly isConnected: boolean
  /** The standby has all that was confirmed until so long ago. Undefined if it has no copy, or has not told yet. */
  readonly lagMs: number | undefined
  /** Since the standby was last heard, or else since the node has begun to wait for it. */
  readonly silentMs: number
}

/**
 * A broker with this global parameter takes no publishes. So the fact is stored, and reaches all shards and nodes, as
 * any declaration does. Definitions leave it out, as all that begin with `internal`.
 */
export const replacedParameter = 'internal_replaced_by_standby'

/** The value of that parameter. Times are milliseconds since 1970 on the clock of the old primary. */
export interface Replacement {
  /** When it has stopped taking publishes. */
  readonly at: number
  /** It is there once the standby serves. */
  readonly left?: LeftBehind
}

/** What only the old primary had when it learned of the promotion. */
export interface LeftBehind {
  /** The standby has all that was confirmed before this. */
  readonly since: number
  readonly messages: number
  readonly queueCount: number
  /** Those with the most messages. */
  readonly queues: readonly QueueCount[]
}

export interface QueueCount {
  readonly vhost: string
  readonly name: string
  readonly messages: number
}

/** The id of a queue, and the positions [from, to) in one of its priority levels. For a stream they are offsets. */
export type QueueSpan = readonly [id: number, from: number, to: number]

export const replacedRefusal: Refusal = channelRefusal(
  'access',
  'ACCESS_REFUSED',
  'this broker takes no publishes, since its standby has replaced it',
)

export function describeReplacement({ at, left }: Replacement): string {
  const stopped = `A standby has replaced this broker, which takes no publishes since ${new Date(at).toISOString()}.`
  return left === undefined ? stopped : `${stopped} ${describeLeftBehind(left)}`
}

export function describeLeftBehind({ since, messages, queueCount, queues }: LeftBehind): string {
  const changes = `Only the old primary has what has changed there after ${new Date(since).toISOString()}`
  if (messages === 0) return `${changes}, and no message was among that.`
  const named = queues.map((each) => `${each.messages} in '${each.name}' of vhost '${each.vhost}'`)
  if (queueCount > queues.length)
    named.push(`the rest in ${queueCount - queues.length} more queues`)
  return `${changes}. Messages among that: ${named.join(', ')}.`
}

/** As the API and the command line give a lag. Null if no copy is known. */
export function lagSeconds(lagMs: number | undefined): number | null {
  return lagMs === undefined ? null : Math.round(lagMs) / 1000
}

/** The names and help texts of the metrics, which both the primary and the standby have. */
export const standbyMetrics = [
  {
    name: 'warren_standby_connected',
    type: 'gauge',
    help: 'Whether the standby and its primary hear each other',
    read: ({ isConnected }: Pick<StandbyStatus, 'isConnected'>): number => Number(isConnected),
  },
  {
    name: 'warren_standby_lag_seconds',
    type: 'gauge',
    help: 'The standby has all that was confirmed until so long ago; +Inf if no copy is known',
    read: ({ lagMs }: Pick<StandbyStatus, 'lagMs'>): number =>
      lagSeconds(lagMs) ?? Number.POSITIVE_INFINITY,
  },
] as const
