// The interface of exchange types.

import type { FieldTable } from '../../../shared/message/value.ts'
import type { QueueTypeName } from '../../../shared/queue-settings.ts'
import type { BindingTable } from '../../../shared/topology/records.ts'

/** A binding that a client asks for. */
export interface BindingDraft {
  readonly routingKey: string
  readonly arguments: FieldTable
  /** The type of the queue that the binding leads to; undefined if it leads to an exchange. */
  readonly queueType: QueueTypeName | undefined
}

/** An exchange type. It has no state: the bindings of an exchange are in the table that it creates. */
export interface ExchangeType {
  /** Checks the arguments of a new exchange. Returns the text of the error 406, or undefined. */
  checkArguments(args: FieldTable): string | undefined
  /** Checks a binding of an exchange with the arguments `args`. Returns the text of the 406, or undefined. */
  checkBinding(draft: BindingDraft, args: FieldTable): BindingFault | undefined
  /** Makes an empty table for an exchange with these arguments, which were checked before. */
  createTable(args: FieldTable): BindingTable
}

/** The check of types that accept any arguments or bindings. */
export function acceptAll(): undefined {
  return undefined
}

/** Why a binding is refused: RabbitMQ's text, and one for people where that has Erlang's terms. */
export type BindingFault = string | readonly [text: string, plain: string]
