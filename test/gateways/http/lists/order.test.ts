import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { inNameOrder } from '../../../../gateways/http/lists/order.ts'

test('an order that is kept up to date is that of all names', async () => {
  const changes = fc.array(fc.tuple(fc.boolean(), fc.nat(20).map(String)), { maxLength: 60 })
  await fc.assert(
    fc.property(changes, fc.integer({ min: 1, max: 9 }), (all, step) => {
      const records = new Map<string, { name: string; deleted: boolean }>()
      let order: readonly { readonly name: string }[] = []
      for (const [index, [isDeclared, name]] of all.entries()) {
        const known = records.get(name)
        if (isDeclared && known === undefined) records.set(name, { name, deleted: false })
        else if (!isDeclared && known !== undefined) {
          known.deleted = true
          records.delete(name)
        }
        if (index % step === 0) order = inNameOrder(records, order)
      }
      const names = inNameOrder(records, order).map((record) => record.name)
      expect(names).toEqual([...records.keys()].sort())
    }),
  )
})
