// Checks how many connections, channels and queues vhosts and users may have. A limit of 0 forbids them all,
// and a negative value means that there is no limit.

import type { Limits } from '../../../shared/bus/commands.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { connectionRefusal } from '../../../shared/errors.ts'
import type { Limit } from '../../../shared/limit-names.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { RegistrySettings } from './decision.ts'
import { limitReached, preconditionFailed } from './refusals.ts'
import type { UnderLimit } from './registry-op.ts'

/** Returns the limit with this name; undefined: it was not set. */
export function limitOf(limits: Limits, name: string): number | undefined {
  const value = limits[name]
  return value === undefined || value < 0 ? undefined : value
}

/** Refuses a connection or a channel (530) if the client's node can't have more. */
export function checkNodeLimit({ limit, openUnderLimit = 0 }: UnderLimit): Refusal | undefined {
  if (limit === undefined || openUnderLimit < limit.max) return undefined
  const { max, name, owner } = limit
  const node = owner === '' ? 'this node' : `node '${owner}'`
  return notAllowed(
    limit,
    name === 'channel_max_per_node'
      ? `number of channels opened on ${node} has reached the maximum allowed limit of ${max}`
      : `connection refused: node connection limit (${max}) is reached`,
  )
}

/** Refuses a connection (530) if the vhost, which has `open` connections, can't have more. */
export function checkVhostConnections(
  vhost: VhostRecord,
  user: string,
  open: number,
): Refusal | undefined {
  const max = limitOf(vhost.limits, 'max-connections')
  if (max === undefined || open < max) return undefined
  return notAllowed(
    { scope: 'vhost', owner: vhost.name, name: 'max-connections', max },
    `access to vhost '${vhost.name}' refused for user '${user}': ` +
      `connection limit (${max}) is reached`,
  )
}

/** Refuses a connection (530) if the user, who has `open` connections, can't have more. */
export function checkUserConnections(
  limits: Limits,
  user: string,
  open: number,
): Refusal | undefined {
  const max = limitOf(limits, 'max-connections')
  if (max === undefined || open < max) return undefined
  return notAllowed(
    { scope: 'user', owner: user, name: 'max-connections', max },
    `connection refused for user '${user}': user connection limit (${max}) is reached`,
  )
}

/** Refuses a channel (530) if the user, who has `open` channels, can't have more. */
export function checkUserChannels(limits: Limits, user: string, open: number): Refusal | undefined {
  const max = limitOf(limits, 'max-channels')
  if (max === undefined || open < max) return undefined
  return notAllowed(
    { scope: 'user', owner: user, name: 'max-channels', max },
    `number of channels opened for user '${user}' has reached the maximum allowed ` +
      `user limit of (${max})`,
  )
}

/** Refuses a new queue (406) if its vhost can't have more. */
export function checkVhostQueues(vhost: VhostRecord, queue: string): Refusal | undefined {
  const max = limitOf(vhost.limits, 'max-queues')
  if (max === undefined || vhost.queues.size < max) return undefined
  return tooMany(
    { scope: 'vhost', owner: vhost.name, name: 'max-queues', max },
    `cannot declare queue '${queue}': queue limit in vhost '${vhost.name}' (${max}) is reached`,
  )
}

/** Refuses (406) one more queue, exchange or vhost than a limit allows. */
export function tooMany(limit: Limit, explanation: string): Refusal {
  return { ...limitReached(explanation), limit }
}

/** Refuses (530) one more connection or channel than a limit allows. */
function notAllowed(limit: Limit, explanation: string): Refusal {
  return { ...connectionRefusal('limit', 'NOT_ALLOWED', explanation), limit }
}

/** Refuses a new queue or exchange of a type that is turned off. Those that exist go on working. */
export function checkTypeEnabled(
  { disabledTypes }: RegistrySettings,
  kind: 'exchange' | 'queue',
  type: string,
): Refusal | undefined {
  const setting = disabledTypes?.get(type)
  if (setting === undefined) return undefined
  return preconditionFailed(`${type} ${kind} is disabled by configuration (${setting})`)
}
