// Who may read a file in the data directory operates the broker without a password.

import { once } from 'node:events'
import { readFile, stat } from 'node:fs/promises'
import { createServer } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { tokenProof } from '../../../shared/local-token.ts'
import { HttpApi } from '../../support/http-api.ts'
import { CORE_PROFILES, describeBrokers } from '../../support/profiles.ts'
import type { Outcome } from '../../support/run-warren.ts'
import { runWarren } from '../../support/run-warren.ts'

describeBrokers(
  'the token of the local operator',
  (use) => {
    const api = (): HttpApi => new HttpApi(use().broker)
    const run = (line: readonly string[], env: Record<string, string> = {}): Promise<Outcome> => {
      const port = String(use().broker.portOf('http'))
      return runWarren(line, {
        env: {
          WARREN_CLI_PORT: port,
          WARREN_CLI_HOST: '127.0.0.1',
          XDG_CONFIG_HOME: '/nowhere',
          ...env,
        },
      })
    }
    const readToken = async (): Promise<string> => {
      const { file } = (await api().get('/auth/local-token')).body
      return JSON.parse(await readFile(file, 'utf8')).token
    }

    it('lets the command line do everything, though no user can log in any more', async () => {
      const [queue, vhost] = [use().name('q'), use().name('v')]
      await api().put('/users/guest', { password: 'forgotten', tags: '' })
      try {
        expect((await api().get('/whoami')).status).toBe(401)
        expect(await run(['add_vhost', vhost])).toMatchObject({ code: 0, err: '' })
        const inVhost = ['--vhost', vhost]
        const declared = await run(['declare', 'queue', `name=${queue}`, ...inVhost])
        expect(declared).toMatchObject({ code: 0, err: '' })
        expect((await run(['list_queues', 'name', ...inVhost])).out).toContain(queue)
        expect(await run(['purge_queue', queue, ...inVhost])).toMatchObject({ code: 0 })
        const byName = { WARREN_CLI_HOST: 'localhost' }
        expect(await run(['delete_vhost', vhost], byName)).toMatchObject({ code: 0 })
      } finally {
        await run(['change_password', 'guest', 'guest'])
        await run(['set_user_tags', 'guest', 'administrator'])
      }
      expect((await api().get('/whoami')).status).toBe(200)
    })

    it('is not used for somebody who says who they are', async () => {
      const refused = await run(['list_users'], {
        WARREN_CLI_USER: 'guest',
        WARREN_CLI_PASSWORD: 'wrong',
      })
      expect(refused).toMatchObject({ code: 77, out: '' })
      expect((await run(['list_users', '--user', 'nobody'])).code).toBe(77)
    })

    // Only Linux has further loopback addresses.
    it
      .runIf(process.platform === 'linux')
      .each(['passes on the question', 'repeats an old answer'])(
      'is not sent to another program on the same port that %s',
      async (trick) => {
        const [host, port] = ['127.0.0.2', use().broker.portOf('http')]
        const oldProof = tokenProof(await readToken(), 'an earlier challenge', host, port)
        const logins: unknown[] = []
        const impostor = createServer(async ({ url, headers }, response) => {
          if (url !== '/api/auth/local-token') {
            logins.push(headers.authorization)
            return response.end('[]')
          }
          const asked = { 'x-challenge': String(headers['x-challenge']) }
          const { body } = await api().send('GET', '/auth/local-token', undefined, asked)
          const proof = trick === 'passes on the question' ? body.proof : oldProof
          return response.end(JSON.stringify({ ...body, proof }))
        })
        await once(impostor.listen(port, host), 'listening')
        onTestFinished(() => impostor[Symbol.asyncDispose]())
        const first = { RABBITMQ_DEFAULT_USER: 'app', RABBITMQ_DEFAULT_PASS: 's3cret' }
        await run(['list_users'], { WARREN_CLI_HOST: host, ...first })
        expect(logins).toEqual([`Basic ${btoa('guest:guest')}`])
      },
    )

    it('can be read by the user of the broker only', async () => {
      const { file } = (await api().get('/auth/local-token')).body
      expect((await stat(file)).mode & 0o777).toBe(0o600)
    })

    it('is refused if it is another one, or comes through a proxy', async () => {
      const token = await readToken()
      const whoami = async (authorization: string, headers = {}): Promise<number> =>
        (await api().send('GET', '/whoami', undefined, { authorization, ...headers })).status
      expect(await whoami(`LocalToken ${token}`)).toBe(200)
      expect(await whoami(`LocalToken ${token.slice(1)}`)).toBe(401)
      expect(await whoami(`LocalToken ${'x'.repeat(token.length)}`)).toBe(401)
      expect(await whoami('LocalToken ')).toBe(401)
      const proxied = { 'x-forwarded-for': '192.0.2.1' }
      expect(await whoami(`LocalToken ${token}`, proxied)).toBe(401)
      expect(await api().send('GET', '/auth/local-token', undefined, proxied)).toMatchObject({
        status: 404,
      })
    })
  },
  { listen: ['http'], warrenOnly: true, alone: true, profiles: CORE_PROFILES.slice(0, 1) },
)
