// Ties a deletion to the very vhost, exchange or ends of a binding that an operator has seen.

import type { Refusal } from '../errors.ts'

export interface SameIds {
  /** Of the vhost, the exchange, or the source and destination of the binding. Undefined: any will do. */
  readonly ifIds?: readonly number[]
}

export const declaredAgain: Refusal = {
  scope: 'channel',
  code: 412,
  reason: 'precondition',
  text: 'nothing was done: since it was looked at, it was deleted and declared again',
}

export function checkSameIds(
  { ifIds }: SameIds,
  ...records: readonly { readonly id: number }[]
): Refusal | undefined {
  return ifIds?.some((id, index) => id !== records[index]?.id) ? declaredAgain : undefined
}
