// A message's time to live begins anew in the queue that it is moved to. Where its headers tell how long it has
// waited already, it gets an expiration for the rest.

import { withProperties } from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, integerOf, textOf } from '../../../shared/message/value.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Transform } from '../runtime/ends.ts'
import type { LinkMessage } from '../runtime/message.ts'

/** `x-death` tells whole seconds, and clocks differ. A message may expire late, but never early. */
const doubtMs = 2000

export function keepTimeLeft(queue: QueueRecord, wall: () => number): Transform {
  return (message) => {
    // Headers can be copies from an earlier message. Without a dead-letter exchange, believing them could lose it.
    if (queue.settings.deadLetterExchange === undefined) return true
    const { expiration, headers = [] } = message.properties()
    const ttlMs = Math.min(queue.settings.messageTtlMs ?? Infinity, Number(expiration ?? Infinity))
    const waitedMs = wall() - (arrivalOf(queue, message, headers) ?? Infinity) - doubtMs
    if (waitedMs > 0 && ttlMs < Infinity) {
      const left = String(Math.max(0, Math.ceil(ttlMs - waitedMs)))
      message.props.set(withProperties(message.props.bytes(), { expiration: left }))
    }
    return true
  }
}

/** When it has come into the queue, in milliseconds since 1970. */
function arrivalOf(
  { vhost }: QueueRecord,
  message: LinkMessage,
  headers: FieldTable,
): number | undefined {
  const deaths = fieldOf(headers, 'x-death')
  if (deaths?.type !== 'A') {
    const published = integerOf(fieldOf(headers, 'timestamp_in_ms'))
    return published === undefined ? undefined : Number(published)
  }
  const [last] = deaths.value
  if (last?.type !== 'F') return undefined
  const time = fieldOf(last.value, 'time')
  const from = vhost.queues.get(textOf(fieldOf(last.value, 'queue')) ?? '')
  // The time is that of the first death of its kind.
  const isLatest = Number(integerOf(fieldOf(last.value, 'count'))) === 1
  const hasBroughtIt = from?.settings.deadLetterExchange === message.exchange()
  return time?.type === 'T' && isLatest && hasBroughtIt ? Number(time.value) * 1000 : undefined
}
