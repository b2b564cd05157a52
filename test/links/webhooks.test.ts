// Webhooks and HTTP sources. The library of Standard Webhooks checks and makes the signatures.

import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { Server, ServerResponse } from 'node:http'
import { createServer, request as httpRequest } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { Webhook } from 'standardwebhooks'
import { expect, it, onTestFinished } from 'vitest'
import { checkLinkParameter, withoutSecrets } from '../../shared/links/parameters.ts'
import { makeCertificates } from '../support/certificates.ts'
import { makeChain } from '../support/made-up-chains.ts'
import { CORE_PROFILES, describeBrokers } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'
import { numbered, Site } from './site.ts'

const secret = `whsec_${btoa('a secret of thirty-two bytes ...')}`
const otherSecret = `whsec_${btoa('another one, which replaces that')}`
const onOneBroker = { listen: ['http'], warrenOnly: true, profiles: CORE_PROFILES.slice(0, 1) }

interface Received {
  readonly url: string
  readonly headers: Record<string, string>
  readonly text: string
  readonly at: number
  readonly response: ServerResponse
}

interface Receiver {
  readonly address: string
  /** The next request, which the test has to answer. */
  next(): Promise<Received>
}

async function startReceiver(server: Server = createServer()): Promise<Receiver> {
  const requests: Received[] = []
  server.on('request', async (request, response) => {
    // A webhook that is deleted may cut off its request.
    const text = await buffer(request).then(String, () => undefined)
    if (text === undefined) return
    requests.push({
      url: request.url ?? '',
      headers: request.headers as Received['headers'],
      text,
      at: performance.now(),
      response,
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    next: () => eventually('a request', () => requests.shift()),
  }
}

function setWebhook(site: Site, url: string, keys: object = {}): Promise<void> {
  return site.set('shovel', 'hook', {
    ...site.end('src', 'here', 'q'),
    'dest-uri': url,
    'dest-retry-delay': 0.01,
    ...keys,
  })
}

function sourceUrl({ clients: { broker }, vhost }: Site): string {
  return `http://${broker.host}:${broker.portOf('http')}/api/http-sources/${vhost}/in`
}

function signed(
  body: string,
  id = 'msg_1',
  at = new Date(),
  key = secret,
): RequestInit & { headers: object } {
  const headers = {
    'webhook-id': id,
    'webhook-timestamp': String(Math.floor(at.getTime() / 1000)),
    'webhook-signature': new Webhook(key).sign(id, at, body),
  }
  return { method: 'POST', body, headers }
}

describeBrokers(
  'a webhook',
  (use) => {
    it('posts a message with its headers and a signature, and shows no secret', async () => {
      const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
      const headers = { tenant: 'Zoë\r\nHost: evil', 'no name': 1, tries: [1], shovel: 'forged' }
      await site.fill('q', ['{"a":1}'], {
        contentType: 'application/json',
        messageId: 'm.1',
        headers,
      })
      await setWebhook(site, `http://ada:p%40ss@${receiver.address}/in/token?a=%20b`, {
        'dest-secret': [secret, otherSecret],
        'dest-headers': { 'X-Api-Key': 'key' },
        'dest-message-headers': ['Tries', 'shovel'],
      })
      const request = await receiver.next()
      expect(request.url).toBe('/in/token?a=%20b')
      expect(request.headers).toMatchObject({
        authorization: `Basic ${btoa('ada:p@ss')}`,
        'content-type': 'application/json',
        'content-length': '7',
        'webhook-id': 'm%2E1',
        'x-api-key': 'key',
        'x-message-id': 'm.1',
        'x-routing-key': 'q',
        'x-shovel': 'hook',
        'x-message-header-tenant': 'Zo%C3%AB%0D%0AHost: evil',
        'x-tries': '[1]',
      })
      for (const key of [secret, otherSecret])
        expect(new Webhook(key).verify(request.text, request.headers)).toEqual({ a: 1 })
      await site.status('shovels', { forwarded: 0, remaining_unacked: 1 })
      request.response.writeHead(202).end()
      await site.status('shovels', { forwarded: 1, dest_uri: `http://${receiver.address}` })
      expect((await site.api.get(`/consumers/${site.vhost}`)).body).toMatchObject([
        { consumer_timeout: 0 },
      ])
    })

    it('lets no header of a publisher pose as one that servers trust', async () => {
      const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
      const names = ['forwarded-user', 'http-method-override', 'real_ip', 'of-any-proxy']
      await site.fill('q', ['a'], { headers: Object.fromEntries(names.map((name) => [name, 'x'])) })
      await setWebhook(site, `http://${receiver.address}`)
      const chosen = Object.entries((await receiver.next()).headers).filter(
        ([, value]) => value === 'x',
      )
      expect(chosen.map(([name]) => name)).toEqual(names.map((name) => `x-message-header-${name}`))
    })

    it('stops at 410, and keeps its messages until it is restarted', async () => {
      const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
      await site.fill('dead')
      await site.channel.assertQueue('q', { deadLetterExchange: '', deadLetterRoutingKey: 'dead' })
      await site.publish('', 'q', ['a', 'b'])
      await setWebhook(site, `http://${receiver.address}`, {
        'dest-max-attempts': 1,
        'reconnect-delay': 0.001,
      })
      ;(await receiver.next()).response.writeHead(410).end()
      await site.status('shovels', {
        state: 'terminated',
        reason: expect.stringMatching(/410 \(Gone\).*has stopped/),
      })
      await expect
        .poll(() => site.channel.checkQueue('q'))
        .toMatchObject({ messageCount: 2, consumerCount: 0 })
      await site.api.delete(`/shovels/vhost/${site.vhost}/hook/restart`)
      expect((await receiver.next()).text).toBe('a')
    })

    it('has dest-max-attempts only with a place for failures', async () => {
      const site = await Site.on(use().broker)
      await site.fill('plain')
      await site.channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } })
      await site.channel.assertQueue('missing', { deadLetterExchange: 'gone' })
      await site.channel.assertQueue('unbound', { deadLetterExchange: 'amq.direct' })
      const hook = {
        'src-uri': site.localUri,
        'dest-uri': `http://${(await startReceiver()).address}`,
        'dest-max-attempts': 1,
      }
      for (const [keys, text] of [
        [{ 'src-queue': 'plain' }, 'has no dead-letter exchange'],
        [{ 'src-queue': 'undeclared' }, 'has no dead-letter exchange'],
        [{ 'src-queue': 'stream' }, 'is a stream'],
        [{ 'src-queue': 'missing' }, 'does not exist'],
        [{ 'src-queue': 'unbound' }, 'to no queue'],
        [{ 'src-exchange': 'amq.topic' }, 'use src-queue'],
        [{ 'src-queue': 'plain', 'src-uri': site.uri }, 'src-dead-letters'],
      ] as const) {
        const { body } = await site.api.put(`/parameters/shovel/${site.vhost}/hook`, {
          value: { ...hook, ...keys },
        })
        expect(body?.reason).toContain(text)
      }
      await site.setPolicy('^undeclared$', {
        'dead-letter-exchange': '',
        'dead-letter-routing-key': 'plain',
      })
      await site.set('shovel', 'hook', { ...hook, 'src-queue': 'undeclared' })
      await site.set('shovel', 'hook', {
        ...hook,
        'src-queue': 'plain',
        'src-uri': site.uri,
        'src-dead-letters': true,
      })
    })

    it.each([
      ['amq.topic', 'a.#.*', {}, '#.q.#', {}],
      ['amq.direct', 'other', {}, 'q', {}],
      ['amq.headers', '', { kind: 'b' }, '', { kind: 'a' }],
    ])(
      'goes beyond dest-max-attempts while %s would drop the message',
      async (exchange, wrongKey, wrong, key, right) => {
        const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
        await site.fill('dead')
        await site.channel.bindQueue('dead', exchange, wrongKey, wrong)
        await site.channel.assertQueue('q', { deadLetterExchange: exchange })
        await site.publish('', 'q', ['a'], { headers: { kind: 'a' } })
        await setWebhook(site, `http://${receiver.address}`, { 'dest-max-attempts': 1 })
        ;(await receiver.next()).response.writeHead(500).end()
        const second = await receiver.next()
        await site.status('shovels', { reason: expect.stringContaining('routes them to no queue') })
        await site.channel.bindQueue('dead', exchange, key, right)
        second.response.writeHead(500).end()
        expect(await site.texts('dead', 1)).toEqual(['a'])
      },
    )

    it('loses nothing by an imported dest-max-attempts without a place for failures', async () => {
      const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
      await site.fill('q', ['a'])
      const value = {
        ...site.end('src', 'here', 'q'),
        'dest-uri': `http://${receiver.address}`,
        'dest-max-attempts': 1,
        'dest-retry-delay': 0.01,
      }
      await site.api.post(`/definitions/${site.vhost}`, {
        parameters: [{ component: 'shovel', name: 'hook', value }],
      })
      ;(await receiver.next()).response.writeHead(500).end()
      expect(await receiver.next()).toMatchObject({ text: 'a', headers: { 'x-attempt': '2' } })
    })

    it('retries with backoff and the same id, dead-letters, and goes on in order', async () => {
      const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
      await site.fill('dead')
      await site.channel.assertQueue('q', { deadLetterExchange: '', deadLetterRoutingKey: 'dead' })
      await site.publish('', 'q', ['bad', ''])
      await setWebhook(site, `http://${receiver.address}`, {
        'dest-max-attempts': 4,
        'dest-max-retry-delay': 0.3,
      })
      const first = await receiver.next()
      first.response.socket?.end('no HTTP\r\n\r\n')
      const second = await receiver.next()
      second.response.writeHead(429, { 'retry-after': '3600' }).end()
      const third = await receiver.next()
      expect(third.at - second.at).toBeGreaterThan(250)
      await site.status('shovels', {
        blocked_status: 'blocked',
        reason: expect.stringContaining('429 (Too Many Requests)'),
      })
      third.response.writeHead(302, { location: '/elsewhere' }).end()
      const fourth = await receiver.next()
      expect(fourth).toMatchObject({
        url: '/',
        headers: { 'x-attempt': '4', 'webhook-id': first.headers['webhook-id'] },
      })
      fourth.response.writeHead(500).end()
      expect(await site.texts('dead', 1)).toEqual(['bad'])
      const empty = await receiver.next()
      expect(empty.text).toBe('')
      empty.response.end()
      const [status] = await site.status('shovels', { forwarded: 1, rejected: 1 })
      expect(status.reason).toBeUndefined()
    })

    it('gives up on a silent receiver, and leaves the message in its queue when it is deleted', async () => {
      const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
      await site.fill('q', ['a'])
      await setWebhook(site, `http://${receiver.address}`, {
        'dest-timeout': 0.1,
        'dest-retry-delay': 60,
      })
      await site.status('shovels', { reason: expect.stringContaining('no answer within 100 ms') })
      await eventually('it is a problem', async () =>
        JSON.stringify((await site.api.get('/problems')).body).includes(
          `'hook' in vhost '${site.vhost}'`,
        ),
      )
      await site.api.delete(`/parameters/shovel/${site.vhost}/hook`)
      expect(await site.texts('q', 1)).toEqual(['a'])
    })

    it('sends batches at the same time, and settles each by its own answer', async () => {
      const [site, receiver] = [await Site.on(use().broker), await startReceiver()]
      await site.fill('dead')
      await site.channel.assertQueue('q', { deadLetterExchange: '', deadLetterRoutingKey: 'dead' })
      await site.publish('', 'q', ['a', 'b', Buffer.of(255)], { type: 'order' })
      await setWebhook(site, `http://${receiver.address}`, {
        'dest-batch-size': 2,
        'dest-concurrency': 2,
        'dest-max-attempts': 1,
      })
      const both = [await receiver.next(), await receiver.next()]
      const [rest, full] = both.sort((one, other) => one.text.length - other.text.length) as [
        Received,
        Received,
      ]
      expect(JSON.parse(rest.text)).toMatchObject([
        {
          payload: '/w==',
          payload_encoding: 'base64',
          routing_key: 'q',
          properties: { type: 'order' },
        },
      ])
      rest.response.end(() => full.response.writeHead(400).end())
      expect(await site.texts('dead', 2)).toEqual(['a', 'b'])
      await site.status('shovels', { forwarded: 1, rejected: 2 })
    })

    it.skipIf(process.platform === 'win32').each(['https', 'amqps'])(
      'refuses a costly chain as any link does: %s',
      async (scheme) => {
        const { key, certificates } = makeChain('ED25519')
        const { address } = await startReceiver(
          createTlsServer({ key, cert: certificates.join('').repeat(13) }),
        )
        const site = await Site.on(use().broker)
        await site.fill('q', ['a'])
        await site.set('shovel', 'hook', {
          ...site.end('src', 'here', 'q'),
          'dest-uri': `${scheme}://${address}`,
          [scheme === 'https' ? 'dest-retry-delay' : 'reconnect-delay']: 60,
        })
        await site.status('shovels', {
          reason: expect.stringContaining('more than 12 certificates'),
        })
      },
    )

    it('checks the certificate of its receiver', async () => {
      const { caFile, remove, serverCertFile, serverKeyFile } = makeCertificates('unused')
      onTestFinished(remove)
      const receiver = await startReceiver(
        createTlsServer({ cert: readFileSync(serverCertFile), key: readFileSync(serverKeyFile) }),
      )
      const site = await Site.on(use().broker)
      await site.fill('q', ['a'])
      await setWebhook(site, `https://${receiver.address}/`, { 'dest-retry-delay': 60 })
      await site.status('shovels', {
        reason: expect.stringContaining('certificate is not trusted'),
      })
      await setWebhook(
        site,
        `https://${receiver.address}/?cacertfile=${caFile}&a=1&server_name_indication=localhost`,
      )
      expect(await receiver.next()).toMatchObject({ url: '/?a=1', text: 'a' })
    })
  },
  onOneBroker,
)

describeBrokers(
  'an HTTP source',
  (use) => {
    it('publishes what is signed, once, and nothing else', async () => {
      const site = await Site.on(use().broker)
      const post = async (request: RequestInit): Promise<number> =>
        (await fetch(sourceUrl(site), request)).status
      expect(await post(signed('a'))).toBe(404)
      await site.set('http-source', 'in', { secret, queue: 'q', 'max-size': 100 })
      expect(await post(signed('a'))).toBe(503)
      await site.channel.assertQueue('q', { arguments: { 'x-message-deduplication': true } })
      const forged = [
        { method: 'POST', body: 'a' },
        { ...signed('a'), body: 'b' },
        signed('a', 'msg_1', new Date(), otherSecret),
        signed('a', 'msg_1', new Date(Date.now() - 600_000)),
        signed('a', 'msg_1', new Date(Date.now() + 600_000)),
      ]
      for (const request of forged) expect(await post(request)).toBe(401)
      expect(await post(signed('a'.repeat(1_000_000)))).toBe(413)
      for (const request of [signed('a'), signed('a'), signed('', 'msg_2')])
        expect(await post(request)).toBe(204)
      expect(await site.take('q', 2)).toMatchObject([
        { content: Buffer.from('a'), properties: { messageId: 'msg_1', deliveryMode: 2 } },
        { content: Buffer.alloc(0) },
      ])
    })

    it('refuses a body that was held back until its secret was replaced', async () => {
      const site = await Site.on(use().broker)
      await site.fill('q')
      await site.set('http-source', 'in', { secret, queue: 'q' })
      const headers = { ...(signed('a').headers as object), expect: '100-continue' }
      const held = httpRequest(sourceUrl(site), { method: 'POST', headers, agent: false })
      await once(held, 'continue')
      await site.set('http-source', 'in', { secret: otherSecret, queue: 'q' })
      const [response] = await once(held.end('a'), 'response')
      expect([401, 503]).toContain(response.resume().statusCode)
    })

    it("takes GitHub's signature, and copies the headers that it is told to", async () => {
      const site = await Site.on(use().broker)
      await site.fill('q')
      await site.channel.bindQueue('q', 'amq.topic', 'github')
      const key = 'the secret of the repository'
      await site.set('http-source', 'in', {
        secret: key,
        signature: 'github',
        exchange: 'amq.topic',
        'routing-key': 'github',
        headers: ['X-GitHub-Event'],
      })
      const headers = {
        'content-type': 'application/json',
        'x-github-delivery': '1',
        'x-github-event': 'push',
        'x-hub-signature-256': `sha256=${createHmac('sha256', key).update('{ }').digest('hex')}`,
      }
      expect((await fetch(sourceUrl(site), { method: 'POST', headers, body: '{}' })).status).toBe(
        401,
      )
      expect((await fetch(sourceUrl(site), { method: 'POST', headers, body: '{ }' })).status).toBe(
        204,
      )
      const [message] = await site.take('q', 1)
      expect(message?.properties.contentType).toBe('application/json')
      expect(message?.properties.headers).toEqual({
        'x-deduplication-header': '1',
        'x-github-event': 'push',
      })
    })

    it('takes what a webhook sends, byte for byte', async () => {
      const site = await Site.on(use().broker)
      const large = Buffer.alloc(3_000_000, 'ff00c3', 'hex')
      await site.fill('q', [large, ...numbered(10)])
      await site.fill('arrived')
      await site.set('http-source', 'in', {
        secret: [otherSecret, secret],
        queue: 'arrived',
        'max-size': large.length,
      })
      await setWebhook(site, sourceUrl(site), { 'dest-secret': secret })
      const [first, ...others] = await site.take('arrived', 11)
      expect(first?.content.equals(large)).toBe(true)
      expect(others.map(({ content }) => String(content))).toEqual(numbered(10))
    })
  },
  onOneBroker,
)

const webhook = { 'src-uri': 'amqp://', 'src-queue': 'q', 'dest-uri': 'https://u:hidden@host/a/b' }

it.each([
  [{ 'dest-uri': 'http://u:hidden@' }, 'must be one URL'],
  [{ 'dest-secret': 'hidden' }, 'at least 16 bytes'],
  [{ 'dest-headers': { a: 'hidden\r\n' } }, 'printable ASCII'],
  [{ 'dest-headers': { 'Content-Length': '1' } }, 'cannot have the header'],
  [{ 'ack-mode': 'no-ack' }, 'must be on-confirm'],
  [{ 'dest-queue': 'q' }, 'unknown here: dest-queue'],
])('a webhook with %j is refused, and exported without its secrets', (keys, text) => {
  const value = { ...webhook, ...keys }
  const { problem } = checkLinkParameter('shovel', value, '/')
  expect(problem).toContain(text)
  expect(JSON.stringify([problem, withoutSecrets(value)])).not.toContain('hidden')
})
