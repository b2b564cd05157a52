import { expect, onTestFinished, test, vi } from 'vitest'
import { loginRefused } from '../../../../core/model/topology/logins.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { LoginGuard } from '../../../../core/shard/state/login-guard.ts'
import { withVariables } from '../../../support/directory.ts'

const withTokens = [
  'auth_backends.1=oauth2',
  'auth_oauth2.resource_server_id=w',
  'auth_oauth2.issuer=https://a',
]

class Node {
  now = 0
  clientId = ''
  vhost = '/'
  foreignOrigin: string | undefined
  /** How many passwords were hashed or have reached a backend. */
  checks = 0
  readonly guard: LoginGuard
  private guesses = 0

  constructor(...set: string[]) {
    this.guard = new LoginGuard(loadConfig({ env: {}, set }).config, () => {}, undefined)
  }

  /** The password `right` is right, and one that begins with `down` finds the directory down. */
  login(address: string, user: string, password = 'right', mechanism = 'PLAIN'): string {
    const op = {
      op: 'authenticate',
      address,
      user,
      password,
      mechanism,
      protocol: 'mqtt',
      clientId: this.clientId,
      vhost: this.vhost,
      foreignOrigin: this.foreignOrigin,
      loopback: false,
      wall: 0,
    } as const
    const early = this.guard.refusalOf(op, this.now)?.error
    if (early !== undefined) return early.retryAfterMs === undefined ? early.reason : 'throttled'
    this.checks++
    const error = loginRefused(password.startsWith('down') ? 'unavailable' : 'login', mechanism)
    const checked = password === 'right' ? { user, tags: [] } : { error }
    return this.guard.conclude(op, checked, this.now).error?.reason ?? 'ok'
  }

  /** How many of 300 guesses are checked. */
  guess(who: (index: number) => readonly [address: string, user: string]): number {
    const answers = Array.from({ length: 300 }, (_, i) =>
      this.login(...who(i), `${this.guesses++}`),
    )
    return answers.filter((answer) => answer === 'login').length
  }
}

test('an address has ten guesses for a user, then one every six seconds, however it spells the name', () => {
  const node = new Node()
  expect(node.guess((i) => [`2001:db8::${i}`, `Ada${' '.repeat(i)}`])).toBe(10)
  expect(node.login('2001:db8::1', 'ada')).toBe('throttled')
  expect([node.login('2001:db8::1', 'bob'), node.login('10.0.0.2', 'ada')]).toEqual(['ok', 'ok'])
  expect(node.guard.throttle.list(0)).toEqual([
    { address: '2001:db8:0:0::/64', user: 'ada', failures: 10, refused: 291, waitMs: 6000 },
  ])
  node.now += 6000
  expect(node.login('2001:db8::1', 'ada')).toBe('ok')
  expect(node.guess(() => ['2001:db8::1', 'ada'])).toBe(1)
})

test('guesses from very many addresses push out only the limits of pairs that nobody runs into', () => {
  const node = new Node()
  node.guess((i) => [`10.1.0.${i % 250}`, 'eve'])
  node.guess((i) => ['10.0.0.3', `user${i}`])
  for (let i = 0; i < 60; i++) node.login(`10.2.0.${i}`, 'kim', 'wrong')
  node.guess(() => ['10.0.0.1', 'ada'])
  node.guess(() => ['10.0.0.2', 'bob'])
  for (let round = 0; round < 40; round++) {
    node.guess((i) => [`11.${round}.${i >> 8}.${i & 255}`, `user-${round}-${i}`])
    expect(node.login('10.0.0.1', 'ada')).toBe('throttled')
  }
  // A name can share its bucket with an empty one by chance, so `bob` is judged as a pair alone.
  node.guard.throttle.onSuccess('10.0.0.2', 'bob')
  expect(node.login('10.0.0.2', 'bob')).toBe('ok')
  expect(node.login('10.0.0.4', 'eve')).toBe('throttled')
  expect(node.login('10.0.0.3', 'other')).toBe('throttled')
  expect(node.guess((i) => [`10.3.0.${i % 250}`, 'kim'])).toBeLessThanOrEqual(40)
  node.guard.throttle.clear()
  node.login('10.0.0.5', 'other', 'wrong')
  expect(node.login('10.0.0.3', 'eve')).toBe('ok')
})

test('guesses for many users or from many addresses lock nobody out where they have logged in', () => {
  const node = new Node(...withTokens)
  node.login('10.0.0.1', 'ada')
  expect(node.guess((i) => ['10.0.0.1', `user${i}`])).toBe(100)
  expect(node.guess((i) => [`10.1.0.${i % 250}`, 'ada'])).toBe(100)
  expect(node.login('10.0.0.1', 'ada')).toBe('ok')
  expect(node.login('10.0.0.2', 'ada')).toBe('throttled')
  expect(node.login('10.0.0.2', 'ada', 'right', 'EXTERNAL')).toBe('ok')
  expect(node.login('10.0.0.2', 'ada', `eyJhbGc.e30.${'s'.repeat(43)}`)).toBe('login')
})

test('an old password that is repeated, and a directory that is down, throttle nobody', () => {
  const node = new Node()
  for (let i = 0; i < 300; i++) node.login('10.0.0.1', 'ada', i % 2 === 0 ? 'old' : `down${i}`)
  expect(node.login('10.0.0.1', 'ada')).toBe('ok')
})

test('several old passwords in turn throttle nobody', () => {
  const node = new Node()
  for (let i = 0; i < 300; i++) node.login('10.0.0.1', 'ada', `old${i % 9}`)
  expect(node.login('10.0.0.1', 'ada')).toBe('ok')
})

test('one password for many client ids is limited if a web service judges them', () => {
  const node = new Node(
    'auth_backends.1.authn=http',
    'auth_backends.1.authz=internal',
    'auth_http.user_path=http://a',
  )
  node.login('10.0.0.1', 'device')
  for (let i = 0; i < 101; i++) {
    node.clientId = `device-${i}`
    for (const address of ['10.0.0.1', '10.0.0.2']) node.login(address, 'device', '1234')
    node.clientId = `outdated-${i % 20}`
    node.login('10.0.0.3', 'device', '1234')
  }
  expect([1, 2, 3].map((host) => node.login(`10.0.0.${host}`, 'device'))).toEqual([
    'ok',
    'throttled',
    'ok',
  ])
})

test('one password for many virtual hosts is limited if a directory checks it, but not for many client ids', () => {
  const node = new Node(
    'auth_backends.1=ldap',
    'auth_ldap.queries.vhost_access={constant, true}',
    'auth_ldap.servers.1=a',
  )
  for (const field of ['clientId', 'vhost'] as const) {
    for (let i = 0; i < 101; i++) {
      node[field] = `${i}`
      node.login('10.0.0.1', 'device', '1234')
    }
    expect(node.login('10.0.0.1', field)).toBe(field === 'vhost' ? 'throttled' : 'ok')
  }
})

test('throttling can be off, or off for some addresses', () => {
  expect(new Node().guess(() => ['127.0.0.1', 'ada'])).toBe(300)
  expect(new Node('login_throttle.exempt.1=10.0.0.0/8').guess(() => ['10.0.0.1', 'ada'])).toBe(300)
  expect(new Node('login_throttle.enabled=false').guess(() => ['10.0.0.1', 'ada'])).toBe(300)
})

test('the pages of other sites are throttled together, and apart from this machine', () => {
  const node = new Node()
  const guesses = node.guess((i) => {
    node.foreignOrigin = `https://${i}.example`
    return ['127.0.0.1', 'ada']
  })
  node.foreignOrigin = undefined
  expect([guesses, node.login('127.0.0.1', 'ada')]).toEqual([10, 'ok'])
})

test('a user with address ranges is refused elsewhere, as for a wrong password', () => {
  const node = new Node('allowed_addresses.ada=10.0.0.0/8, fd00::/8')
  const from = ['10.9.9.9', 'fd12::1', '11.0.0.1', '127.0.0.1', '']
  expect(from.map((address) => node.login(address, 'ADA'))).toEqual([
    'ok',
    'ok',
    'login',
    'login',
    'login',
  ])
  expect(node.login('11.0.0.1', 'ada', 'right', 'EXTERNAL')).toBe('login')
  expect(node.login('11.0.0.1', 'bob')).toBe('ok')
  expect(() => new Node('allowed_addresses.ada=10.0.0.0/88')).toThrow('10.0.0.0/88')
})

test('a password that looks like a token is throttled where no backend takes tokens', () => {
  const node = new Node()
  node.guess(() => ['10.0.0.1', 'ada'])
  expect(node.login('10.0.0.1', 'ada', `eyJhbGc.e30.${'s'.repeat(43)}`)).toBe('throttled')
})

test('another spelling does not get a user of a directory around loopback_users', () => {
  const node = new Node(
    'auth_backends.1=ldap',
    'auth_ldap.queries.vhost_access={constant, true}',
    'auth_ldap.servers.1=a',
    'loopback_users.ada=true',
  )
  expect(node.login('10.0.0.1', 'ADA ')).toBe('notFromHere')
  expect(new Node().login('10.0.0.1', 'Guest')).toBe('ok')
})

test.each([
  `ada${'\u00ad'.repeat(2100)}`,
  `a${'\u0301'.repeat(300)}${'\u0316'.repeat(300)}`,
  `a${'\u0301\uff9e'.repeat(300)}`,
  `a${'\u0301\u00ad\u0316'.repeat(300)}`,
])('a name that is costly to fold is refused before any check (%#)', (name) => {
  const node = new Node()
  const normalize = vi.spyOn(String.prototype, 'normalize')
  onTestFinished(() => normalize.mockRestore())
  for (const address of ['10.0.0.1', '127.0.0.1']) expect(node.login(address, name)).toBe('login')
  expect(node.checks).toBe(0)
  expect(normalize).not.toHaveBeenCalled()
  expect(node.login('10.0.0.1', 'OU=Vie\u0323\u0302t,'.repeat(150), 'right', 'EXTERNAL')).toBe('ok')
})

test.each(['dn', 'bind'])('a domain that user_%s_pattern ignores makes no other user', (kind) => {
  const nodeWith = (pattern: string): Node =>
    new Node(
      'auth_backends.1=ldap',
      'auth_ldap.queries.vhost_access={constant, true}',
      'auth_ldap.servers.1=a',
      withVariables(`auth_ldap.user_${kind}_pattern=${pattern}`),
      'allowed_addresses.corp\\ada=10.0.0.0/8',
      'allowed_addresses.ada=10.0.0.0/7',
      'loopback_users.bob=true',
    )
  const node = nodeWith('cn=$ad_user,o=test')
  for (const domain of ['corp', 'any', ' ', '\uff3c', 'x'.repeat(300)]) {
    expect(node.login('11.0.0.1', `${domain}\\ Ada`)).toBe('login')
    expect(node.login('10.0.0.1', `${domain}\\ada`)).toBe('ok')
    expect(node.login('10.0.0.1', `${domain}\\bob`)).toBe('notFromHere')
  }
  expect(node.guess((i) => ['10.0.0.2', `${i}\\eve`])).toBe(10)
  expect(nodeWith('cn=$ad_user,o=$ad_domain').login('12.0.0.1', 'other\\ada')).toBe('ok')
})

test.each([
  ['ada l', ' \uff21D\u00adA \u00a0L '],
  ['ada l', 'ada\u0085l'],
  ['ada', 'a\u1806d\ufffca'],
  ['ada', 'a\u06ddd\ufff9a'],
  ['boss', 'bo\u00df'],
  ['boss', 'BO\u1e9e'],
  ['admin', 'adm\u0130n'],
  ['admin', 'adm\u0131n'],
  ['ren\u00e9', 'rene\u200b\u0301'],
  ['\u01f0', 'J\u030c'],
  ['\u03b1\u03c2', '\u03b1\u03c3'],
  ['\u03b1\u03af', '\u03b1\u0345\u0301'],
])('the ranges of %s hold for a spelling that directories take for it (%#)', (user, spelling) => {
  const node = new Node(`allowed_addresses.${user}=10.0.0.0/8`)
  expect(node.login('11.0.0.1', spelling)).toBe('login')
  expect(node.login('10.0.0.1', spelling)).toBe('ok')
  for (const other of ['rene', 'adal']) expect(node.login('11.0.0.1', other)).toBe('ok')
})

test('an internal user has only so many passwords checked at once, from however many addresses', () => {
  const { throttle } = new Node().guard
  const begin = (user: string, i: number, password = `${i}`): boolean =>
    throttle.beginCheck({ address: `10.0.0.${i}`, user }, password, 0, user !== 'external')
  const begun = (user: string, password?: string): number =>
    Array.from({ length: 100 }).filter((_, i) => begin(user, i, password)).length
  expect([begun('ada'), begun('bob', 'same'), begun('external')]).toEqual([32, 100, 100])
  throttle.onSuccess('10.0.0.200', 'ada')
  expect([begin('ada', 200), begin('ada', 201)]).toEqual([true, false])
  throttle.endCheck('10.0.0.0', 'ada', '0')
  expect(begin('ada', 201)).toBe(true)
})

test('guesses from outside of its ranges do not lock a user out', () => {
  const node = new Node('allowed_addresses.ada=10.0.0.1')
  expect(node.guess((i) => [`11.0.0.${i % 20}`, 'ada'])).toBe(200)
  expect(node.login('10.0.0.1', 'ada')).toBe('ok')
})

test('no password is checked for a user who is outside of its ranges, but a token is', () => {
  const node = new Node('allowed_addresses.ada=10.0.0.1', ...withTokens)
  for (const password of ['right', 'wrong'])
    expect(node.login('11.0.0.1', 'Ada', password)).toBe('login')
  expect(node.checks).toBe(0)
  node.login('11.0.0.1', 'ada', `eyJhbGc.e30.${'s'.repeat(43)}`)
  expect(node.checks).toBe(1)
})
