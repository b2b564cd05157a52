// Translates refusals of the shards to response codes of the stream protocol.

import type { Reason, Refusal } from '../../../shared/errors.ts'
import { Code } from '../codec/commands.ts'

const codes = {
  login: Code.authenticationFailure,
  notFromHere: Code.loopbackOnly,
  expired: Code.authenticationFailure,
  unavailable: Code.authenticationFailure,
  down: Code.streamUnavailable,
  slowHash: Code.authenticationFailure,
  noVhost: Code.vhostAccessFailure,
  vhostAccess: Code.vhostAccessFailure,
  access: Code.accessRefused,
  notFound: Code.noStream,
  limit: Code.preconditionFailed,
  reservedName: Code.accessRefused,
  defaultExchange: Code.accessRefused,
  systemExchange: Code.accessRefused,
  internalExchange: Code.accessRefused,
  exclusiveUse: Code.accessRefused,
  locked: Code.preconditionFailed,
  precondition: Code.preconditionFailed,
  notSupported: Code.preconditionFailed,
  diskFull: Code.preconditionFailed,
  ended: Code.preconditionFailed,
} as const satisfies Record<Reason, number>

/** The response code for the result of a request: ok if there is no refusal. */
export function codeOf(error: Pick<Refusal, 'reason'> | null | undefined): number {
  return error ? codes[error.reason] : Code.ok
}
