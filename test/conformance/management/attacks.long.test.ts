// What somebody can try who wants to see more than they may, or to make the HTTP API slow for others.

import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { admissionMs } from '../../../gateways/http/server.ts'
import { addAccount, addVhost, adminOf } from '../../support/api-accounts.ts'
import type { Broker } from '../../support/broker.ts'
import { throughCluster } from '../../support/broker.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { describeBrokers } from '../../support/profiles.ts'
import { eventually, within } from '../../support/wait.ts'

const login = (user: string): string => `authorization: Basic ${btoa(`${user}:${user}`)}`
const guest = login('guest')

/** A connection that sends whatever a test wants, in whatever order. */
class RawHttp {
  readonly socket: Socket
  readonly closed: Promise<void>
  text = ''

  constructor({ host, portOf }: Broker) {
    this.socket = connect(portOf('http'), host)
    this.socket.on('data', (chunk) => {
      this.text += chunk.toString('latin1')
    })
    // The broker may close the connection while something is being sent.
    this.socket.on('error', () => undefined)
    this.closed = new Promise((resolve) => this.socket.once('close', () => resolve()))
    onTestFinished(() => void this.socket.destroy())
  }

  send(...lines: readonly string[]): this {
    this.socket.write(lines.join('\r\n'))
    return this
  }

  /** The status of the last answer, when the broker has closed the connection. */
  async lastStatus(): Promise<string | undefined> {
    await within('the connection is closed', this.closed)
    return [...this.text.matchAll(/^HTTP\/1\.1 (\d+)/gm)].at(-1)?.[1]
  }
}

describeBrokers(
  'the HTTP API under attack',
  (use) => {
    const raw = (): RawHttp => new RawHttp(use().broker)
    const admin = (): HttpApi => adminOf(use())

    it('refuses a request whose user was deleted while its body was held back', async () => {
      const body = '{"password":"x","tags":""}'
      const accounts = [
        await addAccount(use(), 'administrator'),
        await addAccount(use(), 'administrator'),
      ]
      const requests = accounts.map(({ name }) =>
        raw().send(
          `PUT /api/users/${name} HTTP/1.1`,
          'host: x',
          'connection: close',
          login(name),
          `content-length: ${body.length}`,
          '',
          '',
        ),
      )
      for (const { api } of accounts) await api.get('/whoami')
      await admin().delete(`/users/${accounts[0]?.name}`)
      await use().outlast(admissionMs)
      expect(await Promise.all(requests.map((each) => each.send(body).lastStatus()))).toEqual([
        '401',
        '204',
      ])
    })

    it('refuses a peek whose user has lost its tag while it waited behind unread answers', async () => {
      const vhost = await addVhost(use())
      const { name, api } = await addAccount(use(), 'management', vhost)
      const channel = await (await use().connect({ vhost })).createConfirmChannel()
      await channel.assertQueue('q')
      // An answer has six times these bytes, and must not fit into the buffers of the sockets on its way.
      for (let i = 0; i < 80; i++) channel.sendToQueue('q', Buffer.alloc(1 << 16, 1))
      await channel.waitForConfirms()
      const line = `GET /api/queues/${vhost}/q/peek?count=80&truncate=65536 HTTP/1.1`
      const peek = (...more: string[]) =>
        raw().send(line, 'host: x', 'connection: close', login(name), ...more, '', '')
      const unread = [peek(), peek()]
      for (const { socket } of unread) socket.once('data', () => socket.pause())
      await eventually('both are being answered', () => unread.every(({ text }) => text !== ''))
      const waiting = peek('expect: 100-continue')
      await eventually('the third has arrived', () => waiting.text !== '')
      await api.get('/whoami')
      await admin().put(`/users/${name}`, { password: name, tags: '' })
      await use().outlast(admissionMs)
      expect(waiting.text.slice(0, 400).trim()).toBe('HTTP/1.1 100 Continue')
      for (const { socket } of unread) socket.destroy()
      expect(await waiting.lastStatus()).toBe('401')
    })

    const isWell = async (): Promise<void> =>
      expect(await admin().get('/whoami')).toMatchObject({ status: 200 })

    it('shows no other vhost, however a path is written', async () => {
      const [mine, others] = [await addVhost(use()), await addVhost(use())]
      const { name } = await addAccount(use(), 'management', mine)
      await admin().put(`/queues/${others}/secret`)
      const ways = [
        `${mine}/../${others}`,
        `${mine}/%2e%2e/${others}`,
        `${mine}%2F..%2F${others}`,
        `${mine}%252F..%252F${others}`,
        `${mine}/..;/${others}`,
        `${mine}%00/../${others}`,
        `${mine}%c0%af${others}`,
        `/${others}`,
        `./${others}`,
        `${others}?vhost=${mine}`,
        `${others}#${mine}`,
        `${others}%20`,
        `%${Buffer.from(others)
          .toString('hex')
          .replaceAll(/..(?=.)/g, '$&%')}`,
      ]
      for (const way of ways) {
        for (const path of [`/api/queues/${way}`, `http://x/api/queues/${way}/secret`]) {
          const asked = raw().send(
            `GET ${path} HTTP/1.1`,
            'host: x',
            login(name),
            'connection: close',
            '',
            '',
          )
          const status = await asked.lastStatus()
          expect({ path, status, leaks: asked.text.includes('"secret"') }).toEqual({
            path,
            status: expect.stringMatching(/^4/),
            leaks: false,
          })
        }
      }
      const other = { 'x-vhost': others }
      const byHeader = await new HttpApi(use().broker, name).send(
        'GET',
        '/queues',
        undefined,
        other,
      )
      expect(byHeader.status).toBe(404)
    })

    it('takes a name that looks encoded as it is', async () => {
      const name = `${use().name('v')}%2F`
      await admin().put(`/vhosts/${encodeURIComponent(name)}`)
      expect((await admin().get(`/vhosts/${encodeURIComponent(name)}`)).body.name).toBe(name)
      expect((await admin().get(`/vhosts/${name}`)).status).toBe(404)
      await admin().delete(`/vhosts/${encodeURIComponent(name)}`)
    })

    it('refuses two lengths of one body, and reads no request out of another', async () => {
      const chunk = ['0', '', 'GET /api/users HTTP/1.1', 'host: x', guest, '', '']
      const bodies = [
        [`content-length: ${chunk.join('\r\n').length}`, 'transfer-encoding: chunked'],
        ['transfer-encoding: chunked', 'transfer-encoding: identity'],
        ['transfer-encoding: xchunked'],
        ['content-length: 5', 'content-length: 6'],
        ['content-length: +5'],
        ['content-length : 5'],
      ]
      for (const headers of bodies) {
        const asked = raw().send(
          'POST /api/queues/%2F/q/get HTTP/1.1',
          'host: x',
          guest,
          ...headers,
          '',
          ...chunk,
        )
        expect({ headers, status: await asked.lastStatus() }).toEqual({ headers, status: '400' })
        expect(asked.text.match(/^HTTP/gm)).toHaveLength(1)
      }
    })

    it('lets no name add a header', async () => {
      const name = 'x\r\nset-cookie: a=b\r\n\r\n'
      const [queue, path] = [use().name('q'), encodeURIComponent(name)]
      await admin().put(`/queues/%2F/${queue}`)
      const bound = await admin().post(`/bindings/%2F/e/amq.topic/q/${queue}`, {
        routing_key: name,
      })
      expect(bound.status).toBe(201)
      const answers = [
        bound,
        await admin().get(`/definitions?download=${path}`),
        await admin().send('GET', `/queues/%2F/${path}`, undefined, { origin: 'http://x' }),
        await admin().put(`/queues/%2F/${path}`),
      ]
      for (const { headers } of answers) expect(headers.get('set-cookie')).toBeNull()
      await admin().delete(`/queues/%2F/${path}`)
      await admin().delete(`/queues/%2F/${queue}`)
    })

    it('refuses what is no JSON object, or too deep', async () => {
      const send = (body: string): Promise<ApiAnswer> => admin().send('PUT', '/vhosts/x', body)
      const deep = 100_000
      for (const body of [
        '{"description": ',
        '[]',
        '"{}"',
        '1e999',
        '{"a": NaN}',
        `${'['.repeat(deep)}${']'.repeat(deep)}`,
        `${'{"a":'.repeat(deep)}1${'}'.repeat(deep)}`,
        '\u0000',
        '"\\',
        `"${'\\'.repeat(200_001)}`,
      ]) {
        expect({ body: body.slice(0, 20), status: (await send(body)).status }).toMatchObject({
          status: 400,
        })
      }
      await isWell()
    })

    it('refuses definitions that contain themselves', async () => {
      const yaml = 'global_parameters:\n- name: x\n  value: &a [*a]\n'
      expect((await admin().send('POST', '/definitions', yaml)).body.reason).toContain('nested')
    })

    it('takes __proto__ as a name like any other', async () => {
      const queue = use().name('q')
      const odd =
        '{"__proto__": {"polluted": "yes"}, "constructor": {"prototype": {"polluted": "yes"}}}'
      await admin().send('PUT', `/queues/%2F/${queue}`, `{"arguments": ${odd}}`)
      await admin().send('PUT', '/global-parameters/__proto__', `{"value": ${odd}}`)
      const columns =
        'name,arguments.__proto__.polluted,__proto__.polluted,constructor.prototype.polluted'
      for (const path of [`/queues/%2F/${queue}`, '/queues', '/queues/%2F', '/global-parameters']) {
        await admin().get(`${path}?columns=${columns}&sort=__proto__.polluted`)
      }
      expect((await admin().get('/whoami')).body).not.toHaveProperty('polluted')
      expect((await admin().get(`/queues/%2F/${queue}?columns=polluted,name`)).body).toEqual({
        name: queue,
      })
      await admin().delete('/global-parameters/__proto__')
      await admin().delete(`/queues/%2F/${queue}`)
    })

    it('answers what the fuzzer has found without an internal error', async () => {
      const [vhost, odd] = [await addVhost(use()), { toString: 1 }]
      await admin().put(`/queues/${vhost}/q`, { durable: true })
      const answers = [
        await admin().put(`/policies/${vhost}/p`, {
          pattern: '',
          definition: { expires: 1 },
          'apply-to': odd,
        }),
        await admin().put(`/queues/${vhost}/q`, { durable: [odd] }),
        await admin().post('/definitions', { vhosts: [{ name: vhost, description: odd }] }),
        await admin().put(`/users/${vhost}`, {
          password: 'p',
          tags: '',
          hashing_algorithm: 'constructor',
        }),
        await admin().post(`/bindings/${vhost}/e/amq.topic/q/q`, { routing_key: '\ud800' }),
        await admin().get(`/bindings/${vhost}`),
      ]
      expect(answers.map(({ status }) => status)).toEqual([400, 400, 204, 400, 400, 200])
    })

    it('refuses bodies that are too large, and those that do not end', async () => {
      const large = raw().send(
        'PUT /api/vhosts/x HTTP/1.1',
        'host: x',
        guest,
        'content-length: 99999999999',
        '',
        '{',
      )
      const endless = raw().send(
        'PUT /api/vhosts/x HTTP/1.1',
        'host: x',
        guest,
        'transfer-encoding: chunked',
        '',
        '',
      )
      const anonymous = raw().send(
        'POST /api/login HTTP/1.1',
        'host: x',
        'transfer-encoding: chunked',
        '',
        '',
      )
      const megabyte = `100000\r\n${' '.repeat(0x100000)}\r\n`
      for (const { socket } of [endless, anonymous]) {
        const goOn = (): void => {
          while (socket.writable && socket.write(megabyte));
        }
        socket.on('drain', goOn)
        goOn()
      }
      // The broker closes the connection while the client still writes, which may cost the client the answer.
      await eventually('both are refused', () =>
        [endless, anonymous].every(
          ({ socket, text }) => text.startsWith('HTTP/1.1 400') || socket.closed,
        ),
      )
      large.socket.destroy()
      await isWell()
    })

    it('takes large fields, or refuses them, and goes on', async () => {
      const long = 'x'.repeat(9_000_000)
      const answers = [
        await admin().logIn('guest', long),
        await admin().logIn(long, 'x'),
        await admin().put('/vhosts/large', { description: long }),
        await admin().put('/global-parameters/large', { value: long }),
        await admin().put('/policies/%2F/large', {
          pattern: long,
          definition: { 'max-length': 1 },
        }),
        await admin().put('/permissions/%2F/guest', { configure: long, write: '', read: '' }),
      ]
      expect(answers.map(({ status }) => status)).toEqual([400, 400, 201, 201, 400, 400])
      for (const path of ['/vhosts/large', '/global-parameters/large']) {
        expect((await admin().delete(path)).status).toBe(204)
      }
      await isWell()
    })

    it('closes the idle connection of a stranger, and keeps that of a user', async () => {
      const ask = (http: RawHttp, authorization: string): RawHttp =>
        http.send('GET /api/whoami HTTP/1.1', 'host: x', authorization, '', '')
      const user = ask(raw(), guest)
      await eventually('the user is answered', () => user.text.endsWith('}'))
      expect(await ask(raw(), 'authorization: none').lastStatus()).toBe('401')
      expect(user.text).toContain('keep-alive: timeout=75')
      user.text = ''
      expect(await ask(user, `${guest}\r\nconnection: close`).lastStatus()).toBe('200')
    })

    it('refuses lists that nobody can want', async () => {
      const columns = Array.from({ length: 1000 }, (_, index) => `a${index}`).join(',')
      for (const query of [
        `columns=${columns}`,
        'page=1e999',
        'page=-1',
        'page=99999999999999999999',
        'page=1&page_size=100000',
        'page=1&page=2',
        'page=1&use_regex=true&name=%28',
        `page=1&use_regex=true&name=${encodeURIComponent('((a{900}){900}){900}')}`,
      ]) {
        const { status } = await admin().get(`/exchanges?${query}`)
        expect({ query: query.slice(0, 40), status }).toMatchObject({ status: 400 })
      }
      expect((await admin().get(`/exchanges?sort=${'a.'.repeat(5000)}`)).status).toBe(200)
    })

    // An engine that backtracks would need 2^50 or more steps for each, so any answer shows that ours does not.
    it('is held up by no regular expression', async () => {
      const name = `${'a'.repeat(200)}!`
      await admin().put(`/queues/%2F/${name}`)
      const slow = ['(a+)+$', '(a|a)*$', '(.*)*(.*)*(.*)*x', '(a?){50}a{50}$']
      for (const pattern of slow) {
        const text = encodeURIComponent(pattern)
        expect((await admin().get(`/queues?page=1&use_regex=true&name=${text}`)).status).toBe(200)
        const policy = { pattern, definition: { 'max-length': 1 } }
        expect((await admin().put('/policies/%2F/slow', policy)).status).toBeLessThan(300)
      }
      // Even without backtracking, this one takes too long for each name.
      const costly = encodeURIComponent('(a?){200}a{200}$')
      expect((await admin().get(`/queues?page=1&use_regex=true&name=${costly}`)).status).toBe(400)
      await admin().delete('/policies/%2F/slow')
      await admin().delete(`/queues/%2F/${name}`)
    })

    // `npm run attack` measures how long the others wait.
    it('serves others for as long as somebody keeps guessing passwords', async () => {
      const attempt = `GET /api/whoami HTTP/1.1\r\nhost: x\r\nauthorization: Basic ${btoa('guest:x')}\r\n\r\n`
      const guessers = Array.from({ length: 10 }, () => raw().send(attempt.repeat(10)))
      // Each refusal is followed by another guess, so the broker always has some to answer.
      for (const { socket } of guessers) {
        socket.on('data', (chunk) =>
          socket.write(attempt.repeat(String(chunk).split('HTTP/1.1 401').length - 1)),
        )
      }
      do await isWell()
      while (guessers.some(({ text }) => text.split('HTTP/1.1 401').length < 50))
    })

    it('forgets readers of events who read nothing', async () => {
      const readers = Array.from({ length: 20 }, () => raw())
      for (const reader of readers) {
        reader.send('GET /api/events HTTP/1.1', 'host: x', guest, '', '')
      }
      await eventually('all read', () =>
        readers.every(({ text }) => text.includes('events follow')),
      )
      for (const { socket } of readers) socket.pause()
      // More than the buffers of the system take, and what the broker keeps for a reader. Through a follower,
      // there are three connections in a row, and Linux may let a receive buffer grow to 32 MB.
      const value = 'x'.repeat(1_000_000)
      for (let round = 0; round < (throughCluster ? 90 : 12); round++) {
        await admin().put('/global-parameters/large', { value: value + round })
      }
      await admin().delete('/global-parameters/large')
      for (const { socket } of readers) socket.resume()
      await within('they are disconnected', Promise.all(readers.map(({ closed }) => closed)))
      await isWell()
    })
  },
  {
    listen: ['http'],
    warrenOnly: true,
    alone: true,
    profiles: [{ name: '1 shard', settings: ['shards=1'] }],
  },
)

describeBrokers(
  'a request to the HTTP API that takes too long',
  (use) => {
    it('is ended, wherever it stops', async () => {
      const begin = ['POST /api/login HTTP/1.1', 'host: x']
      const slow = [
        new RawHttp(use().broker),
        new RawHttp(use().broker).send('GET /api/who'),
        new RawHttp(use().broker).send(...begin, ''),
        new RawHttp(use().broker).send(...begin, 'content-length: 10', '', 'user'),
      ]
      const statuses = await Promise.all(slow.map((each) => each.lastStatus()))
      expect(statuses).toEqual(['408', '408', '408', '408'])
    })
  },
  {
    listen: ['http'],
    warrenOnly: true,
    settings: ['management.tcp.request_timeout=100ms'],
    profiles: [{ name: '1 shard', settings: ['shards=1'] }],
  },
)
