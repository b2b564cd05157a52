// The request to change the arguments of a queue that exists.

import type { FieldTable } from '../message/value.ts'
import { fieldOf } from '../message/value.ts'

export interface QueueAlter {
  readonly op: 'queueAlter'
  readonly queue: string
  /** These are set, and those that are void are removed. */
  readonly arguments: FieldTable
  /** The queue is to have just these arguments, void ones too. Without `x-queue-type`, it keeps its type. */
  readonly replaces?: boolean
  /** From now on, clients have to declare it with its present arguments. */
  readonly forgetsEarlier?: boolean
  /** It is decided and answered, and nothing changes. */
  readonly isPreview?: boolean
}

/** The arguments that a queue with `current` ones is asked to have. */
export function alteredArguments(
  current: FieldTable,
  { arguments: given, replaces }: Pick<QueueAlter, 'arguments' | 'replaces'>,
): FieldTable {
  if (replaces === true) {
    const isTypeOpen = fieldOf(given, 'x-queue-type') === undefined
    return isTypeOpen ? [...given, ...current.filter(([key]) => key === 'x-queue-type')] : given
  }
  const merged = new Map(current)
  for (const [key, value] of given) {
    if (value.type === 'V') merged.delete(key)
    else merged.set(key, value)
  }
  return [...merged]
}
