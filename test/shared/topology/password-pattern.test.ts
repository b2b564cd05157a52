import { expect, test } from 'vitest'
import { loadConfig } from '../../../core/node/config/load.ts'
import type { PasswordRules } from '../../../shared/topology/passwords.ts'
import { passwordProblem } from '../../../shared/topology/passwords.ts'

function rulesOf(pattern: string): PasswordRules {
  return loadConfig({ env: {}, set: [`credential_validator.regexp=${pattern}`] }).config
}

test.each([
  ['^[[:alnum:]]{4,}$', 'abc1', 'a]]]]'],
  ['^[^[:space:][:punct:]]+$', 'ab', 'a[b'],
  ['\\p{Lu}', 'aB', 'p{lu}'],
  ['\\Aa\\z', 'a', 'Aaz'],
  ['\\A(?!.*admin)', 'a😀', 'admin😀'],
  ['a\\Z', 'a\n', 'aZ'],
  ['^(?=.*[a-z])(?=.*\\d)(?!guest).{6,}$', 'abcde1', 'guest1'],
  ['^[\\w-.]+$', 'a-.', 'a,'],
  ['^[]a]$', ']', 'b'],
  ['^[^]a]$', 'b', ']'],
  ['^[\\!\\@\\-\\]{}[]+\\_$', '!@-]{}[_', 'A_'],
  ['^\\\\A{x}]$', '\\A{x}]', 'A'],
])('the rule %s takes %j and refuses %j, as PCRE does', (pattern, good, bad) => {
  const rules = rulesOf(pattern)
  expect(passwordProblem(good, rules)).toBeUndefined()
  expect(passwordProblem(bad, rules)).toContain('does not match')
})

test.each(['\\Qa.\\E', '\\h', '\\v', '\\pL', '[[:^alpha:]]', '[:alpha:]', '[]', 'a{,2}', 'a++'])(
  'the rule %s stops the start, since it would be misread',
  (pattern) => {
    expect(() => rulesOf(pattern)).toThrow('credential_validator.regexp: ')
  },
)
