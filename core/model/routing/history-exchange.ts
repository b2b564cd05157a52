// The exchange type x-recent-history: a fanout exchange that keeps its last messages for whatever is bound later.
// The messages are in core/shard/state/recent-histories.ts.

import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, integerOf } from '../../../shared/message/value.ts'
import type { ExchangeType } from './exchange-type.ts'
import { acceptAll } from './exchange-type.ts'
import { FanoutTable } from './key-tables.ts'

const LENGTH = 'x-recent-history-length'
const defaultLength = 20

export const historyExchange: ExchangeType = {
  checkArguments(args) {
    if (lengthOf(args) > 0) return undefined
    const given = String(fieldOf(args, LENGTH)?.value)
    return `Invalid argument ${given}, '${LENGTH}' must be a positive integer`
  },
  checkBinding: acceptAll,
  createTable: (args) => Object.assign(new FanoutTable(), { historyLength: lengthOf(args) }),
}

function lengthOf(args: FieldTable): number {
  const field = fieldOf(args, LENGTH)
  return field === undefined ? defaultLength : Number(integerOf(field))
}
