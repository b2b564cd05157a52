import { expect, test } from 'vitest'
import { compileAccessPattern, compilePattern } from '../../../shared/topology/name-matcher.ts'
import { coversPattern } from '../../../shared/topology/pattern-coverage.ts'

const covered = [
  ['.*', ''],
  ['^.*$', 'x|y'],
  ['^app\\.', '^app\\.orders\\.'],
  ['^app\\..*$', '^app\\.(eu|us)$'],
  ['^(amq\\.gen.*|app-.*)$', '^app-'],
  ['^amq\\.default$|^app', '^app[0-9]+'],
  ['^(a|b)$', '^a$'],
  ['^(?!amq\\.).*', '^(?!amq\\.).*'],
  ['^(?!amq\\.).*', '^orders$'],
]
const uncovered = [
  ['', ''],
  ['^$', ''],
  ['^app\\.', 'app\\.'],
  ['^app\\.', '^app\\.|secret'],
  ['^app\\.', '^app.'],
  ['^app\\.', '^app\\.(eu)|(secret)'],
  ['^app\\.', '(?i)^app\\.'],
  ['^apps', '^apps?'],
  ['^app$', '^app'],
  ['^app\\.*$', '^app'],
  ['^app[.*]*$', '^app'],
  ['^app[^s]*$', '^app'],
  ['^app\\D*$', '^app'],
  ['^app[[:^digit:]]*$', '^app'],
  ['^app\\b', '^app'],
  ['(?m)^app$', '^app'],
  ['^app.?$', '^app'],
  ['^app.*x$', '^app'],
  ['^(?!appsecret).*', '^app'],
]

test.each(covered)("the permission '%s' covers the pattern '%s'", (permission, pattern) => {
  expect(coversPattern(permission, pattern)).toBe(true)
})

test.each(uncovered)("the permission '%s' does not cover '%s'", (permission, pattern) => {
  expect(coversPattern(permission, pattern)).toBe(false)
})

test('no name is matched by a pattern and denied by a permission that covers it', () => {
  const patterns = [...new Set([...covered, ...uncovered].flat())]
  const tails = ['', '.', 's', 'x', '1', '-1', '.eu', '.orders.1', 'secret']
  const names = ['', 'a', 'app', 'APP', 'xapp', 'amq.'].flatMap((head) =>
    tails.map((tail) => head + tail),
  )
  const takes = (compiled: object, name: string) =>
    (compiled as { test(name: string): boolean }).test(name)
  const leaks = patterns.flatMap((permission) =>
    patterns
      .filter((pattern) => coversPattern(permission, pattern))
      .flatMap((pattern) =>
        names
          .filter((name) => takes(compilePattern(pattern), name))
          .filter((name) => !takes(compileAccessPattern(permission), name))
          .map((name) => [permission, pattern, name]),
      ),
  )
  expect(leaks).toEqual([])
})
