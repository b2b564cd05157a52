// Errors in the form of AMQP 1.0: a condition and a description.

import { FaultCode } from '../../../shared/amqp10/fault.ts'
import type { AmqpMap } from '../../../shared/amqp10/value.ts'
import type { DecodeError } from '../../../shared/bytes/decode-error.ts'
import type { Reason, Refusal } from '../../../shared/errors.ts'
import { explanationOf } from '../../../shared/errors.ts'
import type { Composite } from '../codec/spec.ts'

/** An error for the client. It is sent as a composite of kind `error`. */
export interface AmqpError {
  readonly condition: string
  readonly description: string
  readonly info?: AmqpMap | undefined
}

export const Condition = {
  internalError: 'amqp:internal-error',
  notFound: 'amqp:not-found',
  unauthorizedAccess: 'amqp:unauthorized-access',
  decodeError: 'amqp:decode-error',
  resourceLimitExceeded: 'amqp:resource-limit-exceeded',
  notAllowed: 'amqp:not-allowed',
  invalidField: 'amqp:invalid-field',
  notImplemented: 'amqp:not-implemented',
  resourceLocked: 'amqp:resource-locked',
  preconditionFailed: 'amqp:precondition-failed',
  resourceDeleted: 'amqp:resource-deleted',
  illegalState: 'amqp:illegal-state',
  frameSizeTooSmall: 'amqp:frame-size-too-small',
  framingError: 'amqp:connection:framing-error',
  windowViolation: 'amqp:session:window-violation',
  handleInUse: 'amqp:session:handle-in-use',
  unattachedHandle: 'amqp:session:unattached-handle',
  transferLimitExceeded: 'amqp:link:transfer-limit-exceeded',
  messageSizeExceeded: 'amqp:link:message-size-exceeded',
} as const

export function amqpError(condition: string, description: string, info?: AmqpMap): AmqpError {
  return { condition, description, info }
}

/** An error as a field of a performative. */
export function toComposite(error: AmqpError): Composite<'error'> {
  const { condition, description, info } = error
  return { kind: 'error', condition, description, info }
}

/** The conditions of RabbitMQ 4.3, except for `diskFull` and `ended`, which it does not have. */
const conditions = {
  login: Condition.unauthorizedAccess,
  notFromHere: Condition.unauthorizedAccess,
  expired: Condition.unauthorizedAccess,
  unavailable: Condition.internalError,
  down: Condition.internalError,
  slowHash: Condition.internalError,
  noVhost: Condition.unauthorizedAccess,
  vhostAccess: Condition.unauthorizedAccess,
  access: Condition.unauthorizedAccess,
  notFound: Condition.notFound,
  limit: Condition.resourceLimitExceeded,
  reservedName: Condition.unauthorizedAccess,
  defaultExchange: Condition.unauthorizedAccess,
  systemExchange: Condition.unauthorizedAccess,
  internalExchange: Condition.unauthorizedAccess,
  exclusiveUse: Condition.unauthorizedAccess,
  locked: Condition.resourceLocked,
  precondition: Condition.preconditionFailed,
  notSupported: Condition.notImplemented,
  diskFull: Condition.resourceLimitExceeded,
  ended: Condition.illegalState,
} satisfies Record<Reason, string>

/**
 * Translates a refusal by a shard. The condition follows from its reason, and the text leaves out
 * the name of the reply code.
 */
export function fromRefusal(error: Refusal): AmqpError {
  return amqpError(conditions[error.reason], explanationOf(error))
}

/** The error for malformed bytes, which end the connection. */
export function fromDecodeError(error: DecodeError): AmqpError {
  const condition =
    error.code === FaultCode.framing
      ? Condition.framingError
      : error.code === FaultCode.invalidField
        ? Condition.invalidField
        : error.code === FaultCode.notImplemented
          ? Condition.notImplemented
          : Condition.decodeError
  return amqpError(condition, error.text)
}
