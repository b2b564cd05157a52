// Translates refusals of the shards to reason codes of MQTT 5, for CONNACK and SUBACK.

import type { Reason, Refusal } from '../../../shared/errors.ts'
import { Reason as Code } from '../codec/constants.ts'

export function codeOf({ reason }: Refusal): number {
  return codes[reason]
}

/** The codes of RabbitMQ 4.0.5, for everything that it refuses too. */
const codes = {
  login: Code.badUserOrPassword,
  notFromHere: Code.notAuthorized,
  expired: Code.badUserOrPassword,
  unavailable: Code.serverUnavailable,
  down: Code.implementationSpecific,
  slowHash: Code.serverUnavailable,
  noVhost: Code.badUserOrPassword,
  vhostAccess: Code.notAuthorized,
  access: Code.notAuthorized,
  notFound: Code.unspecified,
  limit: Code.quotaExceeded,
  reservedName: Code.notAuthorized,
  defaultExchange: Code.notAuthorized,
  systemExchange: Code.notAuthorized,
  internalExchange: Code.notAuthorized,
  exclusiveUse: Code.notAuthorized,
  locked: Code.unspecified,
  precondition: Code.unspecified,
  notSupported: Code.implementationSpecific,
  diskFull: Code.quotaExceeded,
  ended: Code.unspecified,
} satisfies Record<Reason, number>
