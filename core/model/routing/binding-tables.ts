// Makes the binding tables by which a shard routes messages, one for each exchange.

import { assert } from '../../../shared/assert.ts'
import type { BindingTables } from '../../../shared/topology/records.ts'
import { exchangeTypeOf } from './exchange-types.ts'
import { DefaultTable } from './key-tables.ts'

export const bindingTables: BindingTables = {
  routes: true,
  forDefaultExchange: (queues) => new DefaultTable(queues),
  forExchange: (name, args) => {
    const type = exchangeTypeOf(name)
    assert(type !== undefined, 'a declared exchange has a type that there is')
    return type.createTable(args)
  },
}
