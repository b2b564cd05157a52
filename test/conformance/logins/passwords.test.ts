// Slow hashes, the credential validator, expiry and rotation.

import { createHash, pbkdf2Sync, scryptSync } from 'node:crypto'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../../support/broker.ts'
import { startWarren } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { RawClient } from '../../support/raw-client.ts'
import { runWarren } from '../../support/run-warren.ts'
import { connectAmqp } from './actions.ts'

const fast = { tags: 'management', hashing_algorithm: 'rabbit_password_hashing_sha256' }
let broker: Broker
let admin: HttpApi

beforeAll(async () => {
  const settings = [
    'password_hashing_module=warren_password_hashing_scrypt',
    'password_max_age=30',
    'credential_validator.min_length=5',
    'credential_validator.regexp=^(?=.*[a-z])(?!guest)',
    'handshake_timeout=1m',
  ]
  broker = await startWarren({ listen: ['http'], settings })
  admin = new HttpApi(broker)
})
afterAll(() => broker.stop())

async function logsIn(user: string, password: string): Promise<boolean> {
  return (await new HttpApi(broker, user, password).get('/whoami')).status === 200
}

function cheapScrypt(password: string): string {
  const salt = Buffer.alloc(16, 7)
  const key = scryptSync(password, salt, 32, { cost: 16, r: 2, p: 3 })
  return Buffer.concat([Buffer.of(4, 2, 3), salt, key]).toString('base64')
}

it('a new password is hashed by scrypt, and expires after password_max_age', async () => {
  const permissions = { '/': { configure: '', write: '', read: '' } }
  await admin.put('/users/ann', { password: 'first', tags: '', permissions })
  const { body } = await admin.get('/users/ann')
  expect(body.hashing_algorithm).toBe('warren_password_hashing_scrypt')
  expect((Date.parse(body.password_expires_at) - Date.now()) / 86_400_000).toBeCloseTo(30, 1)
  await (await connectAmqp(broker, { username: 'ann', password: 'first' })).close()
})

it('an imported scrypt hash has its own cost, and a change or expiry holds at once', async () => {
  const set = (password: string, more: object = {}): Promise<unknown> =>
    admin.put('/users/bob', { password_hash: cheapScrypt(password), tags: 'management', ...more })
  await set('first')
  expect(await logsIn('bob', 'first')).toBe(true)
  await set('second')
  expect([await logsIn('bob', 'first'), await logsIn('bob', 'second')]).toEqual([false, true])
  await set('second', { password_expires_at: '2020-01-01' })
  expect(await logsIn('bob', 'second')).toBe(false)
})

it("PBKDF2 hashes are RabbitMQ's, in both directions", async () => {
  const user = { tags: 'management', hashing_algorithm: 'rabbit_password_hashing_pbkdf2_sha256' }
  const password_hash = 'AAECAwQFBgcICQoLDA0ODzcC/sUpooDYgDoJfiNoxGkQhoYDODKwGLoUY9sVfHvq'
  await admin.post('/definitions', { users: [{ ...user, name: 'pia', password_hash }] })
  expect([await logsIn('pia', 'password'), await logsIn('pia', 'pässword')]).toEqual([false, true])

  await admin.put('/users/pia', { ...user, password: 'second' })
  const stored = Buffer.from((await admin.get('/users/pia')).body.password_hash, 'base64')
  const key = pbkdf2Sync('second', stored.subarray(0, 16), 600_000, 32, 'sha256')
  expect(stored.subarray(16)).toEqual(key)

  await admin.post('/definitions', { users: [{ ...user, name: 'pia', password: 'third' }] })
  expect((await admin.get('/users/pia')).body.hashing_algorithm).toBe(fast.hashing_algorithm)
  expect(await logsIn('pia', 'third')).toBe(true)
})

it('hash_password takes the algorithm from its option', async () => {
  const hashBy = (name: string) =>
    runWarren(['hash_password', 'secret', '-q', '--hashing-algorithm', name])
  const stored = Buffer.from((await hashBy('SHA-512')).out, 'base64')
  const digest = createHash('sha512').update(stored.subarray(0, 4)).update('secret').digest()
  expect(stored.subarray(4)).toEqual(digest)
  expect((await hashBy('bcrypt')).err).toContain('pbkdf2_sha256')
})

it.each([
  ['abcd', 'minimum required password length is 5'],
  ['12345', 'does not match credential_validator.regexp'],
])('the validator refuses %s on every way in', async (password, reason) => {
  const answers = [
    await admin.put('/users/weak', { password, tags: '' }),
    await admin.put('/users/guest/passwords/weak', { password }),
    await admin.post('/definitions', { users: [{ name: 'weak', password }] }),
  ]
  for (const { body } of answers) expect(body.reason).toContain(reason)
})

it('an expired password stays so when the tags change', async () => {
  await admin.put('/users/cat', { ...fast, password: 'first', password_expires_at: '2020-01-01' })
  const { password_hash } = (await admin.get('/users/cat')).body
  await admin.put('/users/cat', { ...fast, password_hash, tags: 'monitoring' })
  expect(await logsIn('cat', 'first')).toBe(false)
  await admin.put('/users/cat', { ...fast, password_hash, password_expires_at: null })
  expect(await logsIn('cat', 'first')).toBe(true)
})

it('several passwords are valid at once, and go along with definitions', async () => {
  await admin.put('/users/app', { ...fast, password: 'first' })
  const next = (await admin.put('/users/app/passwords/next', { expires_at: null })).body.password
  const old = (await admin.put('/users/app/passwords/old', { expires_at: '2020-01-01' })).body
    .password
  await admin.put('/users/app', { ...fast, password: 'second' })
  const { users } = (await admin.get('/definitions')).body
  await admin.delete('/users/app')
  await admin.post('/definitions', { users })
  expect((await admin.get('/users/app/passwords')).body).toEqual([
    { name: 'next', expires_at: null },
    { name: 'old', expires_at: '2020-01-01T00:00:00.000Z' },
  ])
  expect(await Promise.all(['second', next, old].map((each) => logsIn('app', each)))).toEqual([
    true,
    true,
    false,
  ])
  await admin.delete('/users/app/passwords/next')
  expect(await logsIn('app', next)).toBe(false)
})

it.each([
  ['fast', { ...fast, password: 'first' }],
  ['slow', { tags: '', password_hash: cheapScrypt('first') }],
])('a login by a %s hash outlives its password, but not its user', async (user, first) => {
  const permissions = { '/': { configure: '', write: '', read: '' } }
  const logIn = async (password: string): Promise<() => Promise<string>> => {
    const client = await RawClient.connect(broker.port)
    onTestFinished(() => client.destroy())
    client.tuneOk((await client.authenticate({ user, password })).answer)
    return async () => {
      client.send(0, 'connection.open', { virtualHost: '/' })
      return (await client.next(0)).name
    }
  }
  await admin.put(`/users/${user}`, { ...first, permissions })
  const [openEarly, openLate] = [await logIn('first'), await logIn('first')]
  await admin.put(`/users/${user}`, { ...fast, password: 'second' })
  expect(await openEarly()).toBe('connection.open-ok')
  await admin.delete(`/users/${user}`)
  await admin.put(`/users/${user}`, { ...fast, password: 'third', permissions })
  expect(await openLate()).toBe('connection.close')
  const openNew = await logIn('third')
  expect(await openNew()).toBe('connection.open-ok')
})
