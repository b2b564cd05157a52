// The requests by which links and the management node declare simple queues, or ask for them.

import type { OpOf } from '../../../shared/bus/control.ts'
import type { BusSession } from './client.ts'

/** The request that declares a classic queue without arguments. */
export function queueDeclare(
  session: BusSession,
  queue: string,
  durable: boolean,
  exclusive: boolean,
  generated = false,
): OpOf<'queueDeclare'> {
  return {
    op: 'queueDeclare',
    connection: session.client.bus.slot,
    queue,
    generated,
    passive: false,
    durable,
    exclusive,
    autoDelete: false,
    arguments: [],
  }
}

/** The registry does not know reply queues, so a passive declaration asks for them. */
export function replyQueueCheck(session: BusSession, queue: string): OpOf<'queueDeclare'> {
  return { ...queueDeclare(session, queue, false, false), passive: true }
}
