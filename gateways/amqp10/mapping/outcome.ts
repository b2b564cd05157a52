// Translates outcomes between AMQP 1.0 and the bus.

import { toTable } from '../../../shared/amqp10/fields.ts'
import { symbol, utf8 } from '../../../shared/amqp10/value.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { Composite } from '../codec/spec.ts'
import type { AmqpError } from './conditions.ts'
import { amqpError, Condition } from './conditions.ts'

/** The outcomes that our sources support, by their symbols. */
export const OUTCOMES: readonly string[] = [
  'amqp:accepted:list',
  'amqp:rejected:list',
  'amqp:released:list',
  'amqp:modified:list',
]

/**
 * How a delivery with the outcome `modified` is settled. An error if it has annotations that are
 * not allowed.
 */
export function modifiedOutcome(state: Composite<'modified'>): number | AmqpError {
  for (const [key] of state.messageAnnotations ?? []) {
    if (key.type !== 'symbol' || !key.value.startsWith('x-')) {
      return amqpError(
        Condition.invalidField,
        "message annotations of 'modified' must be symbols that begin with x-",
      )
    }
  }
  if (state.undeliverableHere === true) return Outcome.discard
  return state.deliveryFailed === true ? Outcome.requeueFailed : Outcome.handBack
}

/**
 * The annotations of a `modified` delivery become headers of its message, like those of publishers.
 * Headers that the broker itself sets are left out: a consumer must not change them.
 */
export function modifiedHeaders(state: Composite<'modified'>): FieldTable {
  return toTable(state.messageAnnotations ?? []).filter(([name]) => !BROKER_HEADERS.test(name))
}

const BROKER_HEADERS =
  /^x-(?:death|(?:first|last)-death-.*|exchange|routing-key|stream-offset|(?:delivery|acquired)-count)$/

/** The error for a message that a full queue has rejected. */
export function overflowError(queue: string | undefined, vhost: string): AmqpError {
  const name = queue === undefined ? 'a queue' : `queue '${queue}' in vhost '${vhost}'`
  return amqpError(Condition.resourceLimitExceeded, `${name} exceeded maximum length`, [
    ...(queue === undefined ? [] : [[symbol('queue'), utf8(queue)] as const]),
    [symbol('reason'), symbol('maxlen')],
  ])
}
