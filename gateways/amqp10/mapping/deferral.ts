// Deferral tokens: a receiver gives a message back with a delivery time and a token, and can claim it earlier by naming
// that token in a flow.

import type { AmqpValue } from '../../../shared/amqp10/value.ts'
import { entryOf } from '../../../shared/amqp10/value.ts'
import { utf8Size } from '../../../shared/bytes/utf8.ts'
import { deferralTokenBytesMax } from '../../../shared/message/properties.ts'
import type { AmqpError } from './conditions.ts'
import { amqpError, Condition } from './conditions.ts'

/** The capability of links from quorum queues, and the property of a flow. */
export const deferralTokens = 'rabbitmq:deferral-tokens'

const tokensMax = 256

/** Undefined if the value is a token. */
export function tokenFault(value: AmqpValue): AmqpError | undefined {
  if (value.type === 'utf8' && utf8Size(value.value) <= deferralTokenBytesMax) return undefined
  const text = `a deferral token must be a string of at most ${deferralTokenBytesMax} bytes`
  return amqpError(Condition.invalidField, text)
}

/** The tokens that the properties of a flow claim. */
export function claimedTokens(properties: AmqpValue): string[] | AmqpError {
  const tokens = properties.type === 'map' ? entryOf(properties.value, deferralTokens) : undefined
  if (tokens === undefined) return []
  if (tokens.type !== 'array' || tokens.value.length > tokensMax) {
    const text = `${deferralTokens} must be an array of at most ${tokensMax} strings`
    return amqpError(Condition.invalidField, text)
  }
  const fault = tokens.value.map(tokenFault).find((each) => each !== undefined)
  return fault ?? tokens.value.map(({ value }) => String(value))
}
