import { expect, test } from 'vitest'
import { RememberingMatcher } from '../../../shared/topology/remembering-matcher.ts'

test('results are remembered until all matchers together have too many', () => {
  const asked: string[] = []
  const matcher = new RememberingMatcher({ test: (name) => asked.push(name) > 0 && name === 'a' })
  const other = new RememberingMatcher({ test: () => true })
  const long = 'a'.repeat(256)
  for (let round = 0; round < 2; round++) {
    const results = ['a', 'b', long, 'a', 'b', long].map((name) => matcher.test(name))
    expect(results).toEqual([true, false, false, true, false, false])
    expect(asked.splice(0)).toEqual(['a', 'b', long, long])
    for (let i = 0; i < 60_000; i++) other.test(`${round} ${i}`)
  }
})
