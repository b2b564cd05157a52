// A gateway refuses floods of throttled logins by itself. The real LoginGuard plays the registry here.

import * as fc from 'fast-check'
import { beforeEach, expect, test, vi } from 'vitest'
import { loginRefused } from '../../../core/model/topology/logins.ts'
import { LoginGuard } from '../../../core/shard/state/login-guard.ts'
import type { Credentials } from '../../../gateways/login/credentials.ts'
import {
  blockMsMax,
  countingMs,
  floodAbove,
  LoginBlocks,
} from '../../../gateways/login/login-blocks.ts'
import type { BlockedLogins } from '../../../shared/bus/control.ts'
import { configOf } from './settings.ts'

const token = `eyJhbGc.e30.${'s'.repeat(43)}`

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'Date'], now: 0 })
  return () => vi.useRealTimers()
})

class Node {
  readonly guard: LoginGuard
  readonly blocks: LoginBlocks
  /** How many logins have reached the registry. */
  asked = 0
  private guesses = 0

  constructor(...settings: string[]) {
    const config = configOf(
      'auth_backends.1=oauth2',
      'auth_oauth2.resource_server_id=w',
      'auth_oauth2.issuer=https://a',
      ...settings,
    )
    this.guard = new LoginGuard(config, () => {}, undefined)
    this.blocks = new LoginBlocks(config)
  }

  credentials(user: string, details: Partial<Credentials> = {}): Credentials {
    const password = `guess ${this.guesses++}`
    const from = { address: '10.0.0.1', loopback: false, protocol: 'mqtt' }
    return { mechanism: 'PLAIN', user, password, ...from, ...details }
  }

  /** The password `right` is right. */
  login(user: string, details: Partial<Credentials> = {}): string {
    const login = this.credentials(user, details)
    if (this.blocks.refuse(login, Date.now()) !== undefined) return 'blocked'
    const isHeld = this.blocks.hold(login, Date.now(), (blocked) => this.ask(login, blocked))
    return isHeld ? 'held' : this.ask(login)
  }

  /** Sends a guess every millisecond. */
  flood(count: number, userOf: (index: number) => string): void {
    for (let index = 0; index < count; index++) {
      this.login(userOf(index))
      vi.advanceTimersByTime(1)
    }
  }

  isThrottled(login: Credentials): boolean {
    return this.guard.refusalOf(opOf(login), Date.now()) !== undefined
  }

  private ask(login: Credentials, blocked?: BlockedLogins): string {
    const [op, now] = [opOf(login), Date.now()]
    this.asked++
    if (blocked !== undefined) this.guard.countBlocked(op, blocked, now)
    const refusal = this.guard.refusalOf(op, now)?.error
    if (refusal !== undefined) {
      this.blocks.onThrottled(login, refusal, now)
      return 'throttled'
    }
    const isRight = login.password === 'right'
    const checked = isRight ? { user: op.user, tags: [] } : { error: loginRefused('login', '') }
    return this.guard.conclude(op, checked, now).error?.reason ?? 'ok'
  }
}

function opOf(login: Credentials) {
  return { op: 'authenticate', ...login, wall: 0 } as const
}

test.each([
  ['one user', (index: number) => (index % 2 === 0 ? 'ada' : ' Ada'), { user: 'ada' }],
  ['many users', (index: number) => `user ${index}`, {}],
])('the registry counts a flood of guesses for %s, and sees few of them', (_, userOf, scope) => {
  const node = new Node()
  node.flood(10_000, userOf)
  vi.advanceTimersByTime(countingMs)
  expect(node.asked).toBeLessThan(500)
  const [{ failures = 0, refused = 0, ...first } = {}] = node.guard.throttle.list(Date.now())
  expect(first).toEqual({ address: '10.0.0.1', ...scope, waitMs: expect.any(Number) })
  expect(failures + refused).toBe(10_000)
})

test('below a flood, the registry decides on each login', () => {
  const node = new Node()
  for (let index = 0; index < floodAbove; index++) node.login('ada')
  expect(node.asked).toBe(floodAbove)
  expect(node.blocks.hasAny(Date.now())).toBe(false)
})

test('a flood holds up no user who has logged in at its address, no token and no certificate', () => {
  const node = new Node('login_throttle.period=1h')
  node.login('ada', { password: 'right' })
  node.flood(1000, (index) => `user ${index}`)
  expect(node.login('bob', { password: 'right' })).toMatch(/blocked|held/)
  expect(node.login('ADA ', { password: 'right' })).toBe('ok')
  expect(node.login('bob', { password: 'right', address: '10.0.0.2' })).toBe('ok')
  expect(node.login('bob', { password: 'right', source: 'links to /' })).toBe('ok')
  expect(node.login('bob', { password: 'right', mechanism: 'EXTERNAL' })).toBe('ok')
  expect(node.login('bob', { password: token })).toBe('login')
})

test('a block ends soon after an operator has cleared the limits', () => {
  const node = new Node('login_throttle.period=1h')
  node.flood(1000, () => 'ada')
  node.guard.throttle.clear()
  expect(node.blocks.hasAny(Date.now())).toBe(true)
  vi.advanceTimersByTime(blockMsMax)
  expect(node.blocks.hasAny(Date.now())).toBe(false)
  expect(node.login('ada', { password: 'right' })).toBe('ok')
})

test('a gateway refuses only what the registry would refuse at that moment', async () => {
  const step = fc.record({
    address: fc.constantFrom('10.0.0.1', '2001:db8::1', '2001:db8::2', '::1', '::2'),
    user: fc.nat(24),
    guesses: fc.constantFrom(0, 0, 5, 150),
    isSpray: fc.boolean(),
    pauseMs: fc.constantFrom(0, 30, 400),
  })
  let blocked = 0
  const run = fc.property(fc.nat(20), fc.array(step, { minLength: 20 }), (familiar, steps) => {
    const node = new Node('login_throttle.period=5s', 'login_throttle.per_address=20')
    for (let user = 0; user < familiar; user++) node.login(`u${user}`, { password: 'right' })
    for (const { address, guesses, isSpray, pauseMs, user } of steps) {
      for (let index = 0; index < guesses; index++)
        node.login(isSpray ? `other ${index}` : `u${user}`, { address })
      vi.advanceTimersByTime(pauseMs)
      for (let each = 0; each < 25; each++) {
        const login = node.credentials(`U${each}`, { address })
        const isBlocked =
          node.blocks.refuse(login, Date.now()) !== undefined ||
          node.blocks.hold(login, Date.now(), () => {})
        if (!isBlocked) continue
        blocked++
        expect(node.isThrottled(login)).toBe(true)
      }
      node.login(`u${user}`, { address, password: 'right' })
    }
  })
  await fc.assert(run, { numRuns: 30 })
  expect(blocked).toBeGreaterThan(100)
})
