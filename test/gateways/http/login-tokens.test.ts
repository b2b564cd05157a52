import { afterEach, expect, test, vi } from 'vitest'
import { LoginTokens } from '../../../gateways/http/login-tokens.ts'

const hour = 3_600_000
const credentials = { user: 'ann:e', password: 'päss:wörd' }

afterEach(() => void vi.useRealTimers())

test('a token gives back name and password until it expires', () => {
  vi.useFakeTimers()
  const tokens = new LoginTokens('secret', hour)
  const token = tokens.issue(credentials)
  vi.advanceTimersByTime(hour - 1)
  expect(tokens.read(token)).toEqual(credentials)
  vi.advanceTimersByTime(1)
  expect(() => tokens.read(token)).toThrow('Invalid token: expired')
})

test('a token that was changed, or made with another secret, is refused', () => {
  const tokens = new LoginTokens('secret', hour)
  const bytes = Buffer.from(tokens.issue(credentials), 'base64url')
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes)
    changed.writeUInt8(changed.readUInt8(at) ^ 1, at)
    expect(() => tokens.read(changed.toString('base64url'))).toThrow('Invalid token')
  }
  const foreign = new LoginTokens('other', hour).issue(credentials)
  for (const token of [foreign, '', 'x', bytes.subarray(0, 20).toString('base64url')]) {
    expect(() => tokens.read(token)).toThrow('Invalid token')
  }
})

test('more logouts than can be remembered end all earlier tokens', () => {
  vi.useFakeTimers()
  const tokens = new LoginTokens('secret', hour, 2)
  const [first, second, third, kept] = [1, 2, 3, 4].map(() => tokens.issue(credentials))
  for (const token of [first, first, second, 'forged', '']) tokens.end(String(token))
  expect(tokens.read(String(kept))).toEqual(credentials)
  tokens.end(String(third))
  for (const token of [first, kept]) expect(() => tokens.read(String(token))).toThrow('logged out')
  vi.advanceTimersByTime(1)
  expect(tokens.read(tokens.issue(credentials))).toEqual(credentials)
})
