// Translates outcomes between AMQP 1.0 and the bus.

import { toTable } from '../../../shared/amqp10/fields.ts'
import type { AmqpValue } from '../../../shared/amqp10/value.ts'
import { symbol, utf8 } from '../../../shared/amqp10/value.ts'
import { Outcome } from '../../../shared/bus/wire.ts'
import { deferralTokenHeader } from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { Composite } from '../codec/spec.ts'
import type { AmqpError } from './conditions.ts'
import { amqpError, Condition } from './conditions.ts'
import { tokenFault } from './deferral.ts'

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
  for (const [key, value] of state.messageAnnotations ?? []) {
    if (key.type !== 'symbol' || !key.value.startsWith('x-')) {
      return amqpError(
        Condition.invalidField,
        "message annotations of 'modified' must be symbols that begin with x-",
      )
    }
    const fault = key.value === deferralTokenHeader ? tokenFault(value) : undefined
    if (fault !== undefined) return fault
  }
  if (state.undeliverableHere === true) return Outcome.discard
  return state.deliveryFailed === true ? Outcome.requeueFailed : Outcome.handBack
}

/**
 * The annotations of a `modified` delivery become headers of its message, like those of publishers.
 * Headers that the broker itself sets are left out: a consumer must not change them.
 */
export function modifiedHeaders(state: Composite<'modified'>): FieldTable {
  const annotations = state.messageAnnotations ?? []
  const headers = toTable(annotations.map(([key, value]) => [key, withMilliseconds(value)]))
  return headers.filter(([name]) => !BROKER_HEADERS.test(name))
}

/** A timestamp of 0-9-1 has whole seconds, so one of 1.0 becomes a long, as in RabbitMQ. */
function withMilliseconds(value: AmqpValue): AmqpValue {
  return value.type === 'timestamp' ? { type: 'long', value: value.value } : value
}

const BROKER_HEADERS =
  /^x-(?:death|(?:first|last)-death-.*|exchange|routing-key|stream-offset|(?:delivery|acquired)-count)$/

/** The error for a message that a queue has rejected, which is either full or being deleted. */
export function rejectionBy(queue: string, isFull: boolean): AmqpError {
  const [condition, what, reason] = isFull
    ? [Condition.resourceLimitExceeded, 'exceeded maximum length', 'maxlen']
    : [Condition.preconditionFailed, 'is unavailable', 'unavailable']
  return amqpError(condition, `queue '${queue}' ${what}`, [
    [symbol('queue'), utf8(queue)],
    [symbol('reason'), symbol(reason)],
  ])
}

/** Exchanges that delay messages or drop duplicates do not say which queue was full. */
export const unnamedRejection: AmqpError = amqpError(
  Condition.resourceLimitExceeded,
  'a queue exceeded maximum length',
  [[symbol('reason'), symbol('maxlen')]],
)
