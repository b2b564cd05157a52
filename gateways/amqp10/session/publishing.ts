// Publishes a client's message on the bus.

import { withAnnotations } from '../../../shared/amqp10/added-annotations.ts'
import { SectionsToEntry } from '../../../shared/amqp10/sections-to-entry.ts'
import type { GatewayLink } from '../../../shared/bus/gateway-link.ts'
import { contiguousMax } from '../../../shared/bus/slab-writer.ts'
import { EntryFlag, priorityFlagsOf } from '../../../shared/bus/wire.ts'
import { copyBytes } from '../../../shared/bytes/copy.ts'
import type { BusChannel } from '../../bus/bus-channel.ts'
import type { IncomingInterceptor } from '../../bus/incoming-interceptor.ts'
import { placeMessage } from '../../bus/message-place.ts'

/** One converter serves the whole thread, since messages are published one at a time. */
export const incoming: SectionsToEntry = new SectionsToEntry()

/** Has `incoming` convert the message with what the interceptor adds, and returns that message. */
export function convertStamped(
  message: Uint8Array,
  interceptor: IncomingInterceptor,
  now: number,
): Uint8Array {
  const { props, scan } = incoming
  scan.scan(message, 0, message.length)
  const { annotationsAt, annotationsEnd, applicationAt, bodyAt, propertiesAt } = scan
  const at = Math.min(
    ...[annotationsAt, propertiesAt, applicationAt, bodyAt].filter((each) => each >= 0),
  )
  const end = annotationsAt < 0 ? at : annotationsEnd
  const stamped = withAnnotations(message, at, end, interceptor.annotations(now))
  incoming.convert(stamped, 0, stamped.length)
  // The sender's own properties must not change (3.2), so only clients of other protocols see this.
  const timed = interceptor.withTimestamp(props.bytes.slice(0, props.at), now)
  props.at = 0
  props.copy(timed, 0, timed.length)
  return stamped
}

// HOT: once per publish
/**
 * Publishes the message that `incoming` has converted from `bytes`, to the exchange and routing key
 * in `exchangeAndKey`. False means that there is no memory for it now. Nothing has happened then,
 * and the caller tries again later.
 */
export function publish(
  channel: BusChannel,
  { slabs }: GatewayLink,
  exchangeAndKey: Uint8Array,
  bytes: Uint8Array,
  publishFlags: number,
): boolean {
  incoming.findBody(bytes)
  const { props, extra, body, bodyAt, bodySize } = incoming
  const flags = publishFlags | incomingFlags()
  const exchangeAndKeySize = exchangeAndKey.length
  const prefix = exchangeAndKeySize + extra.at + props.at
  const { arena } = channel.connection.port
  if (prefix + bodySize > contiguousMax) {
    const place = placeMessage(arena, slabs, prefix, body, bodyAt, bodySize)
    if (place === undefined) return false
    writePrefix(arena.slab(place.slab), place.at, exchangeAndKey)
    channel.announceLarge(flags, place, exchangeAndKeySize, extra.at, props.at, bodySize)
    return true
  }
  if (!slabs.take(prefix + bodySize)) return false
  const { slab, at } = slabs
  const to = arena.slab(slab)
  writePrefix(to, at, exchangeAndKey)
  copyBytes(body, bodyAt, to, at + prefix, bodySize)
  channel.announce(flags, slab, at, exchangeAndKeySize, extra.at, props.at, bodySize)
  return true
}

// HOT: once per publish
function writePrefix(to: Uint8Array, at: number, exchangeAndKey: Uint8Array): void {
  const { props, extra } = incoming
  copyBytes(exchangeAndKey, 0, to, at, exchangeAndKey.length)
  if (extra.at > 0) copyBytes(extra.bytes, 0, to, at + exchangeAndKey.length, extra.at)
  copyBytes(props.bytes, 0, to, at + exchangeAndKey.length + extra.at, props.at)
}

function incomingFlags(): number {
  return (
    (incoming.persistent ? EntryFlag.persistent : 0) |
    (incoming.headers ? EntryFlag.headers : 0) |
    (incoming.expiration ? EntryFlag.expiration : 0) |
    (incoming.headers && incoming.table.hasDeliveryTime ? EntryFlag.deliveryTime : 0) |
    priorityFlagsOf(incoming.priority)
  )
}
