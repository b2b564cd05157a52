// A client can ask to be the only connection of its container (OASIS: Enforcing Connection Uniqueness 1.0).

import type { AmqpMap } from '../../../shared/amqp10/value.ts'
import { bool, entryOf, integerOf, symbol, uint } from '../../../shared/amqp10/value.ts'
import type { Composite } from '../codec/spec.ts'
import type { AmqpError } from './conditions.ts'
import { amqpError, Condition } from './conditions.ts'

export const soleCapability = 'sole-connection-for-container'

/** Which connection has to go if the container has one already. */
export type SolePolicy = 'refuseConnection' | 'closeExisting'

/** Undefined if the client does not mind other connections of its container. */
export function solePolicyOf(open: Composite<'open'>): SolePolicy | undefined {
  if (open.desiredCapabilities?.includes(soleCapability) !== true) return undefined
  const policy = integerOf(entryOf(open.properties, 'sole-connection-enforcement-policy'))
  return policy === 1 ? 'closeExisting' : 'refuseConnection'
}

/** Containers are kept among the client ids of MQTT, none of which has a line break (see `sessionName`). */
export function clientIdOf(containerId: string): string {
  return `container\n${containerId}`
}

/** Detection is weak: only connections that have asked to be the only one count. */
export const soleProperties: AmqpMap = [[symbol('sole-connection-detection-policy'), uint(1)]]

/** Tells the client that a close follows our open. */
export const failedProperties: AmqpMap = [
  [symbol('amqp:connection-establishment-failed'), bool(true)],
]

export const containerInUse: AmqpError = amqpError(
  Condition.invalidField,
  'the container-id is already in use',
  [[symbol('invalid-field'), symbol('container-id')]],
)

export const containerTakenOver: AmqpError = amqpError(
  Condition.resourceLocked,
  'a newer connection has the same container-id',
  [[symbol('sole-connection-enforcement'), bool(true)]],
)
