// What connection.start tells the client, and start-ok tells us. Client libraries turn features on
// and off by these tables, so names and types are those of RabbitMQ.

import type { FieldTable } from '../../../shared/message/value.ts'
import { boolField, fieldOf, tableField, textField, textOf } from '../../../shared/message/value.ts'
import type { AmqpSettings } from './settings.ts'

/** What a client can do, as its table `capabilities` says. */
export interface ClientCapabilities {
  readonly authenticationFailureClose: boolean
  readonly consumerCancelNotify: boolean
  readonly connectionBlocked: boolean
}

/** The server-properties table of connection.start. */
export function serverProperties(settings: AmqpSettings): FieldTable {
  return [
    ['capabilities', tableField(CAPABILITIES.map((name) => [name, boolField(true)]))],
    ['cluster_name', textField(settings.clusterName)],
    ['copyright', textField(COPYRIGHT)],
    ['information', textField('Licensed under the Apache License 2.0')],
    ['platform', textField(`Node.js ${process.versions.node}`)],
    ['product', textField(settings.product)],
    ['version', textField(settings.version)],
  ]
}

/** Whether these are the server properties of a Warren. The product does not tell, since it is a setting. */
export function isWarren(properties: FieldTable): boolean {
  return textOf(fieldOf(properties, 'copyright')) === COPYRIGHT
}

/** Reads the table `capabilities` from the client's properties. What is missing there is false. */
export function clientCapabilities(properties: FieldTable): ClientCapabilities {
  const field = fieldOf(properties, 'capabilities')
  const table = field?.type === 'F' ? field.value : []
  const has = (name: string): boolean => fieldOf(table, name)?.value === true
  return {
    authenticationFailureClose: has('authentication_failure_close'),
    consumerCancelNotify: has('consumer_cancel_notify'),
    connectionBlocked: has('connection.blocked'),
  }
}

/** The name that the client has given to the connection, or an empty text. */
export function connectionName(properties: FieldTable): string {
  return textOf(fieldOf(properties, 'connection_name')) ?? ''
}

const COPYRIGHT = 'Copyright the authors of Warren'

const CAPABILITIES = [
  'publisher_confirms',
  'exchange_exchange_bindings',
  'basic.nack',
  'consumer_cancel_notify',
  'connection.blocked',
  'consumer_priorities',
  'authentication_failure_close',
  'per_consumer_qos',
  'direct_reply_to',
  'accept_consumer_cancel_ok',
] as const
