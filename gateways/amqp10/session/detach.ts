// Ends links.

import { registryShard } from '../../../shared/placement.ts'
import type { OutgoingLink } from './outgoing-link.ts'
import type { OpenLink, SessionState } from './session-state.ts'

/**
 * The client detaches a link. The answer goes out when the link's messages have arrived where they
 * were routed, or are back in their queue.
 */
export function detachByClient(session: SessionState, handle: number): void {
  const link = session.links[handle]
  if (link === undefined) return
  if (link.kind === 'closing') {
    session.links[handle] = undefined
    return
  }
  if (link.kind === 'outgoing') {
    detachOutgoing(session, link)
    return
  }
  session.links[handle] = undefined
  dropLink(session, link)
  if (link.kind === 'management') {
    answer(session, handle)
    return
  }
  if (link.dynamicQueue !== undefined) {
    deleteQueue(session, link.dynamicQueue, () => answer(session, handle))
    return
  }
  session.busChannel.fence(session.client.bus.awaiting(() => answer(session, handle)))
}

/** Drops what a link still has: parts of messages, and deliveries that are not settled. */
export function dropLink(session: SessionState, link: OpenLink): void {
  link.live = false
  if (link.kind === 'management') {
    session.transfers.drop(link, session.requeue)
    link.close()
    return
  }
  if (link.kind === 'incoming') {
    link.drop()
    session.unconfirmed.forgetLink(link.handle)
    if (link.dynamicQueue !== undefined && session.links[link.handle] !== undefined) {
      deleteQueue(session, link.dynamicQueue, () => undefined)
    }
    return
  }
  link.onLateDelivery = session.requeue
  session.transfers.drop(link, session.requeue)
  link.dropBacklog()
  const { unsettled } = session
  for (let place = unsettled.firstPlace(unsettled.oldest()); place >= 0;) {
    const next = unsettled.nextPlace(place)
    if (unsettled.handleAt(place) === link.handle) {
      session.requeue(unsettled.shardAt(place), unsettled.busIdAt(place))
      unsettled.take(place)
    }
    place = next
  }
  unsettled.trim()
}

function detachOutgoing(session: SessionState, link: OutgoingLink): void {
  const { handle } = link
  link.revokeCredit()
  dropLink(session, link)
  const op = { op: 'cancel', channel: session.busChannel.slot, consumer: link.slot } as const
  session.busChannel.request(link.shard, op, () => {
    // No delivery can come after this answer. Those that came before it have been given back.
    link.free()
    session.links[handle] = undefined
    if (link.dynamic) deleteQueue(session, link.queue, () => answer(session, handle))
    else answer(session, handle)
  })
}

function deleteQueue(session: SessionState, queue: string, done: () => void): void {
  const connection = session.client.bus.slot
  const op = { op: 'queueDelete', connection, queue, ifUnused: false, ifEmpty: false } as const
  session.busChannel.request(registryShard, op, done)
}

function answer(session: SessionState, handle: number): void {
  // A session that has failed meanwhile has sent its end, which nothing may follow.
  if (session.open) session.client.send(session.channel, 'detach', { handle, closed: true })
}
