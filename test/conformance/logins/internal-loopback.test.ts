// The backend `internal_loopback`. It is the only one here, since a node with only its own users takes a shortcut.

import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Api } from '../../../gateways/http/api.ts'
import { checkLinkLogins } from '../../../gateways/http/link-access.ts'
import type { ExternalLogin } from '../../../gateways/login/identity.ts'
import { configOf } from '../../gateways/login/settings.ts'
import type { Broker } from '../../support/broker.ts'
import { startWarren } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { connectAmqp } from './actions.ts'

let broker: Broker

beforeAll(async () => {
  broker = await startWarren({
    listen: ['http'],
    settings: [
      'shards=1',
      'auth_backends.1=rabbit_auth_backend_internal_loopback',
      'trusted_proxies.1=127.0.0.1',
    ],
  })
  const admin = new HttpApi(broker)
  for (const name of ['rescue', 'maker']) {
    await admin.put(`/users/${name}`, { password: 'secret', tags: 'policymaker' })
    await admin.put(`/permissions/%2F/${name}`, { configure: '.*', write: '.*', read: '.*' })
  }
})

afterAll(() => broker?.stop())

it('lets a user in from this machine only', async () => {
  await (await connectAmqp(broker, { username: 'rescue', password: 'secret' })).close()
  const statusWith = async (password: string, headers = {}): Promise<number> =>
    (await new HttpApi(broker, 'rescue', password).send('GET', '/whoami', undefined, headers))
      .status
  expect(await statusWith('secret')).toBe(200)
  expect(await statusWith('wrong')).toBe(401)
  expect(await statusWith('secret', { 'x-forwarded-for': '203.0.113.9' })).toBe(401)
})

it.each(['', 'example.com'])(
  'keeps a link to the host "%s" from logging in as another user',
  async (host) => {
    const put = (user: string) =>
      new HttpApi(broker, 'maker', 'secret').put(`/parameters/federation-upstream/%2F/up${host}`, {
        value: { uri: `amqp://${user}:secret@${host}` },
      })
    expect((await put('rescue')).body.reason).toContain('internal_loopback')
    expect((await put('maker')).status).toBe(201)
  },
)

it('does not take a policymaker of another backend for the internal user of that name', async () => {
  const settings = configOf('auth_backends.1=internal_loopback')
  const api = { settings, topology: { users: new Map([['rescue', {}]]), vhosts: new Map() } }
  const external = {
    grantFor: async () => ({ kind: 'backend', vhosts: [] }),
  } as unknown as ExternalLogin
  const namesake = { name: 'rescue', tags: ['policymaker'], external }
  await expect(
    checkLinkLogins(api as unknown as Api, namesake, [{ key: 'uri', user: 'rescue' }]),
  ).rejects.toThrow('internal_loopback')
})
