// Who may use the HTTP API, and how they say who they are.

import { expect, it } from 'vitest'
import { addAccount, adminOf } from '../../support/api-accounts.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { describeBrokers, GATEWAY_PROFILES, itOnWarren } from '../../support/profiles.ts'

const badLogin = { status: 401, body: { error: 'not_authorized', reason: 'Not_Authorized' } }

describeBrokers(
  'a login to the HTTP API',
  (use) => {
    it('needs a name and its password', async () => {
      const { api, name } = await addAccount(use(), 'management')
      expect((await api.get('/whoami')).body).toMatchObject({
        name,
        tags: ['management'],
        is_internal_user: true,
      })
      for (const [user, password] of [
        [name, 'wrong'],
        [name, ''],
        ['nobody', 'nobody'],
        ['', ''],
      ]) {
        expect(await new HttpApi(use().broker, user, password).get('/whoami')).toMatchObject(
          badLogin,
        )
      }
    })

    it('is asked for where a request has none', async () => {
      const refused = await adminOf(use()).send('GET', '/whoami', undefined, { authorization: '' })
      expect(refused.status).toBe(401)
      expect(refused.headers.get('www-authenticate')).toMatch(/^Basic realm=/)
    })

    it('is not needed to ask which methods a path has', async () => {
      const anonymous = { authorization: '' }
      const send = (method: string): Promise<ApiAnswer> =>
        adminOf(use()).send(method, '/users', undefined, anonymous)
      const allowed = await send('OPTIONS')
      expect(allowed.status).toBe(200)
      expect(allowed.headers.get('allow')?.split(', ').sort()).toEqual(['GET', 'HEAD', 'OPTIONS'])
      expect((await send('DELETE')).status).toBe(405)
      expect((await send('DELETE')).headers.get('allow')).toContain('GET')
    })

    it('needs one of the tags for it', async () => {
      const { api } = await addAccount(use(), 'something', '/')
      for (const path of ['/whoami', '/users', '/policies']) {
        expect(await api.get(path)).toMatchObject({
          status: 401,
          body: { error: 'not_authorised', reason: 'Not management user' },
        })
      }
    })

    itOnWarren('gives a token that goes on in place of the password', async () => {
      const { api, name } = await addAccount(use(), 'management')
      const { body, status } = await api.logIn(name, name)
      expect(status).toBe(200)
      expect(body.user).toMatchObject({ name, tags: ['management'] })
      const { type, value } = body.token
      const authorization = `${type} ${value}`
      const found = await api.send('GET', '/whoami', undefined, { authorization })
      expect(found).toMatchObject({ status: 200, body: { name } })
      expect((await api.delete('/login')).status).toBe(204)
    })

    itOnWarren('gives a token that hides the password, and that a logout ends', async () => {
      const { api, name } = await addAccount(use(), 'management')
      const logIn = async (): Promise<string> => (await api.logIn(name, name)).body.token.value
      const statusOf = async (token: string, method = 'GET', path = '/whoami'): Promise<number> =>
        (await api.send(method, path, undefined, { authorization: `bearer ${token}` })).status
      const [one, other] = [await logIn(), await logIn()]
      expect(Buffer.from(one, 'base64').toString('latin1')).not.toContain(name)
      expect(await statusOf(one, 'DELETE', '/login')).toBe(204)
      const statuses = await Promise.all([one, `${one}=`, other].map((token) => statusOf(token)))
      expect(statuses).toEqual([401, 401, 200])
    })

    itOnWarren('gives a token that ends with its password or its user', async () => {
      const changes = [
        (path: string) => adminOf(use()).put(path, { password: 'new', tags: 'management' }),
        (path: string) => adminOf(use()).delete(path),
      ]
      for (const change of changes) {
        const { api, name } = await addAccount(use(), 'management')
        const authorization = `bearer ${(await api.logIn(name, name)).body.token.value}`
        const ask = () => api.send('GET', '/whoami', undefined, { authorization })
        expect((await ask()).status).toBe(200)
        await change(`/users/${name}`)
        expect((await ask()).status).toBe(401)
      }
    })

    it('by form is refused like any other', async () => {
      const { api, name } = await addAccount(use(), '')
      expect(await api.logIn(name, 'wrong')).toMatchObject(badLogin)
      expect(await api.logIn(name, name)).toMatchObject({
        status: 401,
        body: { reason: 'Not management user' },
      })
    })

    it('tells nobody without one more than the version', async () => {
      const { body, status } = await adminOf(use()).send('GET', '/version', undefined, {
        authorization: '',
      })
      expect(status).toBe(200)
      expect(body).toMatch(/^\d+\.\d+\.\d+/)
    })

    it('that is refused keeps nobody else waiting', async () => {
      const wrong = new HttpApi(use().broker, 'guest', 'wrong')
      const order: string[] = []
      const attempts = Array.from({ length: 50 }, () =>
        wrong.get('/whoami').then(() => order.push('refused')),
      )
      await adminOf(use())
        .get('/whoami')
        .then(() => order.push('served'))
      await Promise.all(attempts)
      expect(order).toContain('served')
      expect((await adminOf(use()).get('/whoami')).status).toBe(200)
    })
  },
  { listen: ['http'], profiles: GATEWAY_PROFILES },
)
