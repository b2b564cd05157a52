// What settings change about the HTTP API. One broker is enough for all of them.

import { expect, it } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'

describeBrokers(
  'settings of the HTTP API',
  (use) => {
    it('make a login give a token that hides the password', async () => {
      const { api, name } = await addAccount(use(), 'management')
      const { body } = await api.logIn(name, name)
      expect(body.user.login_session_timeout).toBe(5)
      const { type, value } = body.token
      expect(type).toBe('bearer')
      expect(Buffer.from(value, 'base64').toString('latin1')).not.toContain(name)
      const ask = (token: string): Promise<ApiAnswer> =>
        api.send('GET', '/whoami', undefined, { authorization: `Bearer ${token}` })
      expect(await ask(value)).toMatchObject({ status: 200, body: { name } })
      expect(await ask(value.slice(4))).toMatchObject({
        status: 401,
        body: { reason: 'Invalid token' },
      })
    })

    it('give its answers a referrer policy', async () => {
      const { headers } = await adminOf(use()).get('/whoami')
      expect(headers.get('referrer-policy')).toBe('same-origin')
    })

    it('make it tell where logins came from', async () => {
      const admin = adminOf(use())
      const { broker } = use()
      await new HttpApi(broker, 'mallory', 'guess').get('/whoami')
      const [node] = Object.keys((await admin.get('/vhosts/%2F')).body.cluster_state)
      expect((await admin.get(`/auth/attempts/${node}/source`)).body).toContainEqual({
        remote_address: '127.0.0.1',
        username: 'mallory',
        protocol: 'http',
        auth_attempts: 1,
        auth_attempts_failed: 1,
        auth_attempts_succeeded: 0,
      })
    })

    it('keep operator policies as they are', async () => {
      const admin = adminOf(use())
      const path = '/operator-policies/%2F/p'
      const policy = { pattern: '.*', definition: { 'max-length': 1 } }
      expect(await admin.put(path, policy)).toMatchObject({
        status: 405,
        body: { error: 'method_not_allowed' },
      })
      expect((await admin.delete(path)).status).toBe(405)
      expect((await admin.get('/operator-policies')).body).toEqual([])
    })

    it('are shown to administrators, without secrets', async () => {
      const text = await adminOf(use()).text('/config/effective')
      expect(text).toMatch(/^default_user = guest$/m)
      expect(text).toMatch(/^heartbeat = 77$/m)
      expect(text).toMatch(/^default_pass = \*+$/m)
      expect(text).toMatch(/^management\.credential_encryption_secret = \*+$/m)
      expect(text).not.toContain('between us')
      const { api } = await addAccount(use(), 'monitoring')
      expect((await api.get('/config/effective')).status).toBe(401)
    })

    it('let pages of known origins alone use what a browser knows', async () => {
      const ask = async (origin: string): Promise<Headers> =>
        (await adminOf(use()).send('OPTIONS', '/whoami', undefined, { origin })).headers
      const known = await ask('https://ops.example')
      expect(known.get('access-control-allow-origin')).toBe('https://ops.example')
      expect(known.get('access-control-allow-credentials')).toBe('true')
      expect(known.get('access-control-allow-methods')).toContain('GET')
      const other = await ask('https://other.example')
      expect(other.get('access-control-allow-origin')).toBe('https://other.example')
      expect(other.get('access-control-allow-credentials')).toBeNull()
    })

    it('have no say in protected users, who are neither changed nor deleted', async () => {
      const admin = adminOf(use())
      expect((await admin.put('/users/keep', { tags: 'protected' })).status).toBe(201)
      const refused = { status: 400, body: { error: 'bad_request' } }
      expect(await admin.put('/users/keep', { tags: '' })).toMatchObject(refused)
      expect(await admin.delete('/users/keep')).toMatchObject(refused)
      expect((await admin.post('/users/bulk-delete', { users: ['keep'] })).status).toBe(204)
      expect((await admin.get('/users/keep')).body.tags).toEqual(['protected'])
    })
  },
  {
    listen: ['http'],
    profiles: CORE_PROFILES.slice(0, 1),
    settings: [
      'heartbeat=77',
      'management.headers.referrer_policy=same-origin',
      'track_auth_attempt_source=true',
      'management.credential_encryption_secret=between us',
      'management.login_session_timeout=5',
      'management.restrictions.operator_policy_changes.disabled=true',
      'management.cors.allow_origins.1=https://ops.example',
      'management.cors.allow_origins.2=*',
    ],
    warrenOnly: true,
  },
)
