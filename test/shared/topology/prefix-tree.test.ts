import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { PrefixTree } from '../../../shared/topology/prefix-tree.ts'

test('a tree finds what a search through all keys finds, whatever has been set and deleted', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', 'ab', '🥕', '🥦'), maxLength: 5 })
  const changes = fc.array(fc.tuple(text, fc.boolean()), { maxLength: 60, size: 'max' })
  await fc.assert(
    fc.property(changes, (all) => {
      const tree = new PrefixTree<string>()
      const keys = new Set<string>()
      for (const [key, isSet] of [...all, ...all.map(([each]) => [each, false] as const)]) {
        if (isSet) tree.set(key, key)
        else tree.delete(key)
        keys[isSet ? 'add' : 'delete'](key)
        const found = all.map(([each]) => [tree.get(each), ...tree.valuesAlong(each)].join())
        const expected = all.map(([each]) =>
          [
            keys.has(each) ? each : '',
            ...[...keys].filter((k) => each.startsWith(k)).sort(),
          ].join(),
        )
        expect(found.join('\n')).toBe(expected.join('\n'))
      }
    }),
    { numRuns: 50 },
  )
})
