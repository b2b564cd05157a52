// The errors that are needed in more than one place, so that each text is written once.

import type { Refusal } from '../../../shared/errors.ts'
import { channelRefusal, connectionRefusal, resourceText } from '../../../shared/errors.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'

export function noQueue(name: string, vhost: string): Refusal {
  return channelRefusal('notFound', 'NOT_FOUND', `no ${resourceText('queue', name, vhost)}`)
}

export function noExchange(name: string, vhost: string): Refusal {
  return channelRefusal('notFound', 'NOT_FOUND', `no ${resourceText('exchange', name, vhost)}`)
}

/** Refuses a publish, since the search for its queues would hold up all other clients. */
export function routeTooCostly(name: string, vhost: string): Refusal {
  const text = `a message to ${resourceText('exchange', name, vhost)} takes too long to route: use fewer bindings, exchanges or headers`
  return channelRefusal('precondition', 'PRECONDITION_FAILED', text)
}

/** Refuses a publish that a memory alarm has not stopped (see state/copy-limit.ts). */
export const noMemoryForCopies: Refusal = preconditionFailed(
  'the broker is far beyond its memory watermark, so it takes no message for several queues now',
)

/** The same for a disk alarm in a cluster. */
export const noDiskSpace: Refusal = channelRefusal(
  'diskFull',
  'PRECONDITION_FAILED',
  'the disks of the cluster are nearly full, so it takes no messages now',
)

/** Refuses a publish, since only other exchanges can send messages to an internal exchange. */
export function internalExchange(name: string, vhost: string): Refusal {
  return channelRefusal(
    'internalExchange',
    'ACCESS_REFUSED',
    `cannot publish to internal ${resourceText('exchange', name, vhost)}`,
  )
}

export function defaultExchangeRefusal(): Refusal {
  const explanation = 'operation not permitted on the default exchange'
  return channelRefusal('defaultExchange', 'ACCESS_REFUSED', explanation)
}

/** Refuses access (405) to the exclusive queue of another connection than `owner`. */
export function checkExclusive(queue: QueueRecord, owner: string): Refusal | undefined {
  return queue.owner === undefined || queue.owner === owner ? undefined : lockedQueue(queue)
}

export function lockedQueue(queue: QueueRecord): Refusal {
  const resource = resourceText('queue', queue.name, queue.vhost.name)
  return channelRefusal(
    'locked',
    'RESOURCE_LOCKED',
    `cannot obtain exclusive access to locked ${resource}. It could be originally declared on ` +
      'another connection or the exclusive property value does not match that of the original ' +
      'declaration.',
  )
}

/** Refuses a request for a connection or channel that was closed before. */
export function closed(what: 'connection' | 'channel'): Refusal {
  return connectionRefusal('ended', 'CHANNEL_ERROR', `the ${what} is closed`)
}

/** Refuses the command of an operator. Its text has no error name of AMQP in front, as in RabbitMQ. */
export function badRequest(text: string): Refusal {
  return { scope: 'channel', code: 400, reason: 'precondition', text }
}

/** Refuses a connection, or a request on it, since its vhost does not exist. */
export function vhostNotFound(name: string): Refusal {
  return connectionRefusal('noVhost', 'NOT_ALLOWED', `vhost ${name} not found`)
}

/** Refuses an operator's command, since its vhost or user does not exist. */
export function noSuch(kind: 'user' | 'vhost', name: string): Refusal {
  const reason = kind === 'vhost' ? 'noVhost' : 'notFound'
  return channelRefusal(reason, 'NOT_FOUND', `no ${kind} '${name}'`)
}

export function noTrace(name: string): Refusal {
  return channelRefusal('notFound', 'NOT_FOUND', `no trace '${name}'`)
}

/** An operator has to take the protection away first. */
export function protectedVhost(name: string): Refusal {
  return conditionFailed(
    `Refusing to delete virtual host '${name}' because it is protected from deletion`,
  )
}

/** Refuses an operator's command with HTTP's 412, since something is not as it has to be. */
export function conditionFailed(text: string): Refusal {
  return { scope: 'channel', code: 412, reason: 'precondition', text }
}

/** Refuses (540) what this type of queue can't do. */
export function notSupported(explanation: string): Refusal {
  return connectionRefusal('notSupported', 'NOT_IMPLEMENTED', explanation)
}

/** Refuses (406) to make more than a limit allows. */
export function limitReached(explanation: string): Refusal {
  return channelRefusal('limit', 'PRECONDITION_FAILED', explanation)
}

/** Refuses (406) a declaration or binding as it was asked for. `plain` is that of `Refusal`. */
export function preconditionFailed(explanation: string, plain?: string): Refusal {
  const refusal = channelRefusal('precondition', 'PRECONDITION_FAILED', explanation)
  return plain === undefined ? refusal : { ...refusal, plain }
}

export function systemExchangeRefusal(name: string, vhost: string): Refusal {
  const resource = resourceText('exchange', name, vhost)
  const explanation = `deletion of system ${resource} not allowed`
  return channelRefusal('systemExchange', 'ACCESS_REFUSED', explanation)
}
