// Enforces the limits of publish rates (see state/publish-rates.ts). If a publisher is too fast,
// its gateway is told to read nothing from the connection for a while.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import { limitOf } from '../../model/topology/limits.ts'
import type { ShardChannel } from '../state/connections.ts'
import type { RateLimit } from '../state/publish-rates.ts'
import type { ShardState } from '../state/shard-state.ts'

/**
 * A pause is extended by at least this many milliseconds, so that not every message sends an event.
 */
const holdStepMs = 5

/** The rate limits for what `channel` publishes to `queues`; undefined if there are none. */
export function ratesOf(
  { topology, rates }: ShardState,
  channel: ShardChannel,
  queues: readonly Pick<QueueRecord, 'id' | 'settings'>[],
): RateLimit[] | undefined {
  const { user, vhost } = channel.connection
  const limits: RateLimit[] = []
  const byVhost = limitOf(vhost.limits, 'max-publish-rate')
  const byUser = limitOf(topology.users.get(user)?.limits ?? {}, 'max-publish-rate')
  if (byVhost !== undefined) limits.push(rates.limit(`vhost ${vhost.id}`, byVhost))
  if (byUser !== undefined) limits.push(rates.limit(`user ${user}`, byUser))
  for (const { id, settings } of queues) {
    const rate = settings?.publishRateMax
    if (rate !== undefined) limits.push(rates.limit(`queue ${id}`, rate))
  }
  return limits.length === 0 ? undefined : limits
}

/** Counts the number of published `messages`, and pauses the connection if it exceeds a limit. */
export function chargePublish(
  state: ShardState,
  { connection, outlet }: ShardChannel,
  limits: readonly RateLimit[],
  messages: number,
): void {
  const { clock, rates } = state
  const ms = rates.charge(limits, clock.now, messages)
  // The gateway knows already of a pause that is nearly as long.
  if (ms === 0 || clock.now + ms < connection.heldUntil + holdStepMs) return
  connection.heldUntil = clock.now + ms
  state.event(outlet, { event: 'connectionHeld', connection: connection.id, ms })
}
