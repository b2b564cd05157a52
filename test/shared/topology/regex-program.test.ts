import * as fc from 'fast-check'
import { RE2JS } from 're2js'
import { expect, test } from 'vitest'
import { RegexProgram } from '../../../shared/topology/regex-program.ts'

const programOf = (pattern: string): RegexProgram => new RegexProgram(RE2JS.compile(pattern))

const characters = [...'abkKKsſθϑé0_.\n\0\x7f🥕']
const classes = ['.', '\\w', '\\W', '\\d', '\\pL', '[^a]', '[a-k]', '[^\\s\\S]', '[θ🥕]']
const assertions = ['^', '$', '\\b', '\\B', '\\A', '\\z', '']

const { pattern } = fc.letrec<{ pattern: string; part: string }>((tie) => ({
  pattern: fc.array(tie('part'), { maxLength: 4 }).map((parts) => parts.join('')),
  part: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(...characters.map(RE2JS.quote), ...classes, ...assertions, '|'),
    fc.constantFrom('a', 'b', '^', '^a'),
    fc
      .tuple(
        fc.constantFrom('', '?:', '?i:', '?m:', '?s:'),
        tie('pattern'),
        fc.constantFrom('', '?', '*', '+', '*?', '{2}', '{0,2}'),
      )
      .map(([flags, inner, times]) => `(${flags}${inner})${times}`),
  ),
}))

test('a program matches the names that re2js matches, and all of them have its prefix', async () => {
  const name = fc.string({ unit: fc.constantFrom(...characters, ...'aaab'), maxLength: 5 })
  await fc.assert(
    fc.property(pattern, fc.array(name, { minLength: 20 }), (text, names) => {
      const regex = RE2JS.compile(text)
      const program = new RegexProgram(regex)
      const matched = names.filter((each) => regex.matcher(each).find())
      expect(names.filter((each) => program.test(each))).toEqual(matched)
      expect(matched.filter((each) => !each.startsWith(program.prefix))).toEqual([])
    }),
    { numRuns: 2000 },
  )
})

test.each([
  ['^tenant-7\\.\\w+', 'tenant-7.'],
  ['^(orders)\\b.eu', 'orders'],
  ['^🥕+', '🥕'],
  ['^ab?', 'a'],
  ['^a|^b', ''],
  ['(?m)^a', ''],
  ['(?i)^1a', '1'],
  ['orders', ''],
])('the prefix of %s is "%s"', (text, prefix) => {
  expect(programOf(text).prefix).toBe(prefix)
})

test('a run ends when its result is known', () => {
  const name = `ab${'c'.repeat(200)}`
  expect(programOf('^a[x-z]').stepsFor(name)).toBeLessThan(10)
  expect(programOf('a[a-c]').stepsFor(name)).toBeLessThan(10)
  expect(programOf('a[x-z]').stepsFor(name)).toBeGreaterThan(200)
})
