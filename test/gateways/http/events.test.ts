// Streams are checked once a minute, so these tests have a clock of their own.

import type { ServerResponse } from 'node:http'
import Fastify from 'fastify'
import { expect, onTestFinished, test, vi } from 'vitest'
import { loginRefused } from '../../../core/model/topology/logins.ts'
import { Api } from '../../../gateways/http/api.ts'
import { eventOf } from '../../../gateways/http/events/topology-events.ts'
import { addEventRoutes } from '../../../gateways/http/routes/events.ts'
import type { ExternalLogin } from '../../../gateways/login/identity.ts'
import { loginsOf } from '../../../gateways/login/logins.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import { configOf } from '../login/settings.ts'

/** What the directory and the broker's own database know of the user. */
interface Known {
  readonly directory: { isThere: boolean; tags: string[]; vhosts: string[] }
  readonly users: Map<string, object>
}

async function openStream(authz: string, { directory, users }: Known): Promise<ServerResponse> {
  const port = { nodeWords: new Int32Array(64), notifyAll: vi.fn() }
  const log = { warn: vi.fn() }
  const settings = configOf()
  const api = {
    host: { settings, port, log, now: () => 0, wall: () => 0, flushSoon: vi.fn() },
    settings,
    catalog: { on: vi.fn() },
    topology: { users, vhosts: new Map([['/', { id: 1, name: '/' }]]) },
    withGrant: Api.prototype.withGrant,
  } as unknown as Api
  const grantFor: ExternalLogin['grantFor'] = async () =>
    authz === 'internal' ? undefined : { kind: 'backend', vhosts: [...directory.vhosts] }
  const external = authz === 'none' ? undefined : ({ grantFor } as ExternalLogin)
  const tags = (): string[] => [...directory.tags, ...(authz === 'internal' ? ['monitoring'] : [])]
  vi.spyOn(loginsOf(api.host), 'login').mockImplementation(({ user }, done) => {
    done(
      directory.isThere
        ? { user, tags: tags(), external }
        : { error: loginRefused('login', 'PLAIN') },
    )
    return () => {}
  })
  const server = Fastify()
  onTestFinished(() => server.close())
  server.addHook('onRequest', async (request) => {
    request.user = await api.withGrant(request, {
      name: 'ann',
      incarnation: 'first',
      tags: tags(),
      external,
    })
  })
  addEventRoutes(server, api)
  const headers = { authorization: `Basic ${btoa('ann:secret')}` }
  return (await server.inject({ url: '/api/events', headers, payloadAsStream: true })).raw.res
}

test.each<[string, string, number, (known: Known) => unknown]>([
  ['internal', 'is deleted', 500, ({ users }) => users.clear()],
  [
    'internal',
    'loses a tag',
    500,
    ({ users }) => users.set('ann', { ...users.get('ann'), tags: [] }),
  ],
  [
    'internal',
    'is created again',
    500,
    ({ users }) => users.set('ann', { ...users.get('ann'), incarnation: 'second' }),
  ],
  [
    'none',
    'is internal and has a new password',
    60_000,
    ({ directory }) => Object.assign(directory, { isThere: false }),
  ],
  ['ldap', 'is deleted', 60_000, ({ directory }) => Object.assign(directory, { isThere: false })],
  ['ldap', 'loses a tag', 60_000, ({ directory }) => directory.tags.pop()],
  ['ldap', 'loses a vhost', 60_000, ({ directory }) => directory.vhosts.pop()],
])('with authz = %s, the stream of a user who %s ends in %i ms', async (authz, _, ms, change) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const known: Known = {
    directory: { isThere: true, tags: ['management'], vhosts: ['/'] },
    users: new Map(),
  }
  if (authz !== 'ldap')
    known.users.set('ann', {
      incarnation: 'first',
      tags: [authz === 'none' ? 'management' : 'monitoring'],
      permissions: new Map(),
    })
  const destroy = vi.spyOn(await openStream(authz, known), 'destroy').mockReturnThis()
  await vi.advanceTimersByTimeAsync(60_000)
  expect(destroy).not.toHaveBeenCalled()
  change(known)
  await vi.advanceTimersByTimeAsync(ms)
  expect(destroy).toHaveBeenCalled()
})

test('an event of a cluster does not name the connection that has declared something', () => {
  const facts = { name: 'x', type: 'direct', durable: false, internal: false }
  const rest = { vhost: 1, id: 2, autoDelete: false, arguments: [], declarer: 'a -> b' }
  const event = eventOf(
    {} as Topology,
    { change: 'exchangeDeclared', ...facts, ...rest },
    () => '/',
  )
  expect(event.fields).toEqual({ ...facts, vhost: '/', auto_delete: false, arguments: {} })
})
