import { expect, test } from 'vitest'
import { compilePattern } from '../../../shared/topology/name-matcher.ts'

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
])('a pattern that people write is compiled (%#)', (pattern) => {
  expect(compilePattern(pattern)).not.toHaveProperty('problem')
})
