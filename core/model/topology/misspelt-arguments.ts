// Clients may give any arguments, and unknown ones are kept without effect. In a definitions file, one that
// looks like a known argument is most likely meant to have that effect.

import type { Declaration } from '../../../shared/definitions/declared-topology.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf } from '../../../shared/message/value.ts'
import { meantName } from '../../../shared/misspelling.ts'
import { queueArgumentNames } from './arguments.ts'

const exchangeArgumentNames = [
  'alternate-exchange',
  'hash-header',
  'hash-property',
  'x-cache-persistence',
  'x-cache-size',
  'x-cache-ttl',
  'x-delayed-exchange',
  'x-delayed-type',
  'x-message-deduplication',
  'x-recent-history-length',
]

/** A sentence for each. The arguments of a binding are left alone, since they name headers. */
export function misspeltArguments(item: Declaration): string[] {
  if ('queue' in item) return misspelt(item.queue.arguments, queueArgumentNames)
  return 'exchange' in item ? misspelt(item.exchange.arguments, exchangeArgumentNames) : []
}

export function misspelt(table: FieldTable, known: readonly string[]): string[] {
  return table.flatMap(([key]) => {
    const meant = known.includes(key) ? undefined : meantName(key, known)
    if (meant === undefined || fieldOf(table, meant) !== undefined) return []
    return [`the argument '${key}' has no effect: did you mean '${meant}'?`]
  })
}
