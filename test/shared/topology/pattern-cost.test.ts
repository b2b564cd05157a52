import * as fc from 'fast-check'
import { RE2JS } from 're2js'
import { expect, test } from 'vitest'
import { compilePattern, compileSearchPattern } from '../../../shared/topology/name-matcher.ts'

test.each([
  '(a?){1000}'.repeat(20),
  `((${'a?'.repeat(50)}[(]\\(){30}){1,30}`,
  `(?i)${'[B-\\x{1e000}]'.repeat(50)}`,
  `^${'(?=)'.repeat(20_000)}`,
])('a pattern that would stall or crash a shard is refused (%#)', (pattern) => {
  expect(compilePattern(pattern)).toHaveProperty('problem')
})

test.each([
  '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$',
  '(?i)^\\p{L}[а-я\\x{4e00}-\\x{9fff}]{1,255}$',
  `^(${Array.from({ length: 500 }, (_, i) => `orders-${i}`).join('|')})\\..{1,200}$`,
  Array.from({ length: 500 }, (_, i) => `^${i}\\.orders$`).join('|'),
  '^(?!amq\\.).*-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\\.(retry|dlq|parked)$',
  Array.from({ length: 100 }, (_, i) => `^${i}-orders\\..*`).join('|'),
  Array.from({ length: 40 }, (_, i) => `^${i}-orders\\.\\d+$`).join('|'),
])('a pattern that people write is compiled (%#)', (pattern) => {
  expect(compileSearchPattern(pattern)).not.toHaveProperty('problem')
})

test.each([
  '(a?b?){1000}a[ab]{200}[cd]',
  '^([ab]?){1000}[cd]',
  `^${'(?!.*a[ab]{200}[cd])'.repeat(10)}`,
])(
  '%s takes too long for all queues, but a stored policy or a permission may have it',
  (pattern) => {
    expect(compileSearchPattern(pattern)).toEqual({ problem: expect.stringContaining('too long') })
    expect(compilePattern(pattern)).not.toHaveProperty('problem')
  },
)

test('lists of names match as RE2 says', async () => {
  const text = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 5 })
  const part = text('a', '-', '/', '.', '\\.', '^', '$', '|', '.*|', '\\.*|')
  const name = text('a', '-', '.', '\n', '\r', '🥕')
  await fc.assert(
    fc.property(part, part, name, (head, group, subject) => {
      for (const pattern of [head, `${head}(${group})`, `${head}(?:${group})$`]) {
        const matcher = compilePattern(pattern)
        expect('test' in matcher && matcher.test(subject)).toBe(
          RE2JS.compile(pattern).test(subject),
        )
      }
    }),
    { numRuns: 1000 },
  )
})

test('a fixed beginning matches as RE2 says', async () => {
  const name = fc.string({ unit: fc.constantFrom(...'a-/:@ .\n🥕'), maxLength: 4 })
  const ending = fc.constantFrom('', '$', '.*', '.*$')
  await fc.assert(
    fc.property(name, ending, name, (head, end, tail) => {
      const pattern = `^a${RE2JS.quote(head)}${end}`
      const matcher = compilePattern(pattern)
      for (const subject of [`a${head}${tail}`, `a${tail}`]) {
        expect('test' in matcher && matcher.test(subject)).toBe(
          RE2JS.compile(pattern).test(subject),
        )
      }
    }),
    { numRuns: 300 },
  )
})

test('no name is ruled out by the texts that a pattern seems to require', async () => {
  const units = [
    'a',
    'ab',
    'B',
    '🥕',
    '\\w',
    '(a|bc)',
    '(ab)?',
    '(ab)+',
    'c{0}',
    'c*',
    '|',
    '(?i)',
    '^',
  ]
  const pattern = fc.string({ unit: fc.constantFrom(...units), maxLength: 6 })
  const name = fc.string({ unit: fc.constantFrom('a', 'b', 'c', 'A', 'B', '🥕'), maxLength: 8 })
  await fc.assert(
    fc.property(pattern, name, (text, subject) => {
      const matcher = compilePattern(text)
      expect('test' in matcher && matcher.test(subject)).toBe(RE2JS.compile(text).test(subject))
    }),
    { numRuns: 1000 },
  )
})

test('the steps of a name depend on its characters', () => {
  const stepsOf = (pattern: string, name: string): number => {
    const matcher = compilePattern(pattern)
    return 'problem' in matcher ? Number.NaN : matcher.stepsFor(name)
  }
  const [suiting, other] = ['a'.repeat(250), 'x'.repeat(250)]
  for (const pattern of ['[ab]{200}[cd]', '^(?!.*[ab]{200}[cd])']) {
    expect(stepsOf(pattern, suiting)).toBeGreaterThan(25_000)
    expect(stepsOf(pattern, other)).toBeLessThan(1500)
  }
  expect(stepsOf('[ab]{200}c', suiting)).toBeLessThan(50)
  const list = Array.from({ length: 50 }, (_, i) => `${'a'.repeat(50 + i)}c`)
  expect(stepsOf(list.join('|'), suiting)).toBeGreaterThan(1000)
  expect(stepsOf(`^(${list.join('|')})`, suiting)).toBeLessThan(50)
})

test('thousands of wildcards are not taken for a list of names', () => {
  const matcher = compilePattern('.'.repeat(9900))
  expect('test' in matcher && matcher.test('€')).toBe(false)
  const alternatives = Array.from({ length: 90 }, (_, i) => `${i}${'.'.repeat(100)}`)
  expect(compileSearchPattern(alternatives.join('|'))).toHaveProperty('problem')
})

test('a look-ahead holds only for the first alternative', () => {
  const names = ['', 'a', 'aa', 'b', 'c', 'ab', 'ac', 'bc', 'cb', 'aC', 'a|', '|']
  const matched = (pattern: string): string[] => {
    const matcher = compileSearchPattern(pattern)
    if ('problem' in matcher) throw new Error(matcher.problem)
    return names.filter((name) => matcher.test(name))
  }
  for (const ahead of ['(?!a)', '(?=a)', '(?!a|b)', '(?!a)(?=.c)']) {
    for (const rest of ['b|c', '|c', 'b|', '.*|^ab', '(a|b)', '(a|b)c|.b|C', '.[|]', 'a\\|', '']) {
      const pattern = `^${ahead}${rest}`
      expect(matched(pattern), pattern).toEqual(
        names.filter((name) => new RegExp(pattern).test(name)),
      )
    }
  }
  // As in PCRE, a flag also holds for the alternatives after it.
  expect(matched('^(?!a)(?i)x|ac')).toEqual(['ac', 'aC'])
})

test('a quantifier after a look-ahead belongs to the look-ahead', () => {
  const names = ['', 'a', 'b', 'ab', 'ac', 'cb', '{b']
  for (const times of ['?', '??', '*', '+', '+?', '{0}', '{0,2}', '{2}', '{1,}', '{']) {
    for (const pattern of [`^(?!a)${times}b`, `^(?=a)${times}.b`, `^(?!c)(?!a)${times}.b|c$`]) {
      const matcher = compilePattern(pattern)
      expect(
        names.filter((name) => 'test' in matcher && matcher.test(name)),
        pattern,
      ).toEqual(names.filter((name) => new RegExp(pattern).test(name)))
    }
  }
  for (const times of ['?*', '{2,1}'])
    expect(compilePattern(`^(?!a)${times}b`)).toHaveProperty('problem')
})
