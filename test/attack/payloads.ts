// Attacks of a user with an account: bombs, patterns, paths, and opening and closing everything.

import assert from 'node:assert'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { generate } from 'mqtt-packet'
import { amqp10, sender, transfer } from '../fuzz/seeds/amqp10.ts'
import { amqp091, declarations } from '../fuzz/seeds/amqp091.ts'
import { mqtt } from '../fuzz/seeds/mqtt.ts'
import { stomp } from '../fuzz/seeds/stomp.ts'
import { batch, publisher, stream } from '../fuzz/seeds/stream.ts'
import { dialects } from '../fuzz/seeds.ts'
import type { FieldTable } from '../support/amqp-wire.ts'
import { encodeMethod, encodePublish } from '../support/amqp-wire.ts'
import { HttpApi } from '../support/http-api.ts'
import { u32 } from '../support/stream-peer.ts'
import { eventually, pause } from '../support/wait.ts'
import { basicAuth, forgedLine, httpRequest, paced, repeated, upgradeRequest } from './requests.ts'
import type { Attack, ListenerName, Target } from './target.ts'

const close = 'Connection: close'
const toTopic = (routingKey: string, headers: FieldTable = {}): Buffer =>
  encodePublish(1, { exchange: 'amq.topic', routingKey }, Buffer.of(), { headers })
const asUser = (target: Target, ...frames: readonly Buffer[]): Promise<string> =>
  target.exchange('amqp', Buffer.concat([...amqp091.login, ...frames]))
const manyHeaders = (count: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i.toString(36)}`, '']))

function postJson(target: Target, body: Buffer, ...headers: string[]): Promise<string> {
  const line = 'POST /api/exchanges/%2F/amq.topic/publish'
  const head = httpRequest(
    line,
    basicAuth(),
    close,
    'Content-Type: application/json',
    `Content-Length: ${body.length}`,
    ...headers,
  )
  return target.exchange('http', head, body)
}

/** Consumers of all protocols, for which the broker has to convert what is published. */
async function startConsumers(target: Target): Promise<void> {
  await asUser(target, ...declarations)
  for (const { service, login, consume } of dialects) {
    target.dial(service as ListenerName).write(Buffer.concat([...login, ...consume]))
  }
}

export const headerBombs: Attack = async (target) => {
  await startConsumers(target)
  let nested: FieldTable = {}
  for (let i = 0; i < 1000; i++) nested = { n: nested }
  const amqp10Message = (hex: string): Buffer[] => [
    ...amqp10.login,
    sender('/exchanges/amq.topic/t'),
    transfer(0, Buffer.from(hex, 'hex')),
  ]
  const fields = {
    cmd: 'publish',
    topic: 't',
    payload: '',
    qos: 0,
    dup: false,
    retain: false,
  } as const
  const bombs: readonly (readonly [ListenerName, ...(Buffer | string)[]])[] = [
    ['amqp', ...amqp091.login, toTopic('t', nested)],
    ['amqp', ...amqp091.login, toTopic('t', manyHeaders(12_000))],
    ['amqp', ...amqp091.login, toTopic('t', { CC: Object.keys(manyHeaders(12_000)) })],
    // An annotation that is an array of 2^32 - 1 nulls, and descriptors within descriptors.
    ['amqp', ...amqp10Message('005372c11002a303782d61f000000005ffffffff40005375a000')],
    ['amqp', ...amqp10Message(`005377${'00'.repeat(100_000)}`)],
    [
      'stomp',
      ...stomp.login,
      `SEND\ndestination:/topic/t\n${Object.keys(manyHeaders(300_000)).join(':\n')}:\n\n\0`,
    ],
    [
      'mqtt',
      ...mqtt(5).login,
      generate(
        { ...fields, properties: { userProperties: manyHeaders(100_000) } },
        { protocolVersion: 5 },
      ),
    ],
  ]
  const json = `{"routing_key":"t","payload":"","payload_encoding":"string","properties":{"headers":{"n":${'['.repeat(100_000)}${']'.repeat(100_000)}}}}`
  await paced(5 * bombs.length, bombs.length, (i) =>
    target.exchange(...(bombs[i % bombs.length] ?? ['amqp'])),
  )
  assert.match(await postJson(target, Buffer.from(json)), /^HTTP\/1.1 400/)
  return `${5 * bombs.length + 1} messages with up to 300,000 headers or 100,000 levels`
}

export const decompressionBombs: Attack = async (target) => {
  await startConsumers(target)
  const size = 60_000_000
  const zeros = gzipSync(Buffer.alloc(size))
  const messageOf = (bytes: number): Buffer =>
    Buffer.concat([
      u32(bytes - 4),
      Buffer.from('005375b0', 'hex'),
      u32(bytes - 12),
      Buffer.alloc(bytes - 12),
    ])
  const message = gzipSync(messageOf(size))
  // These are just within max_message_size, so the consumers get them.
  const quarters = gzipSync(Buffer.concat(new Array(4).fill(messageOf(size / 4))))
  const gigabyte = Buffer.concat(new Array(17).fill(zeros))
  const socket = target.dial('stream')
  socket.write(Buffer.concat([...stream.login, publisher]))
  // They tell the truth about their size, understate it, or claim as much as they can.
  const bombs = [
    [message, size],
    [zeros, size],
    [quarters, size],
    [gigabyte, 100],
    [gigabyte, 2 ** 32 - 1],
  ] as const
  await paced(25, 5, (i) => {
    const [packed, claimed] = bombs[i % bombs.length] ?? bombs[0]
    socket.write(batch(i + 1, 1, packed, claimed, packed === quarters ? 4 : 1))
  })
  assert.match(await postJson(target, gigabyte, 'Content-Encoding: gzip'), /^HTTP\/1.1 4/)
  const web = target.dial('http/web-stomp')
  web.write(upgradeRequest('/ws', 'Sec-WebSocket-Extensions: permessage-deflate'))
  assert.doesNotMatch(String(await once(web, 'data')), /deflate/)
  await pause(2000)
  return '25 stream batches of 60 MB to 1 GB, read by all protocols; HTTP and WebSocket inflate nothing'
}

export const patterns: Attack = async (target) => {
  const { api } = target
  const name = `${'a'.repeat(250)}!`
  const evil = [
    '^(a+)+$',
    '^(a|aa)*$',
    '(.*a){100}$',
    '((a{1000}){1000}){1000}',
    '(a?){1000}'.repeat(200),
    `(?i)${'[B-\\x{1e000}]'.repeat(300)}`,
    '('.repeat(5000),
  ]
  const bind = encodeMethod(1, 'queue.bind', {
    queue: name,
    exchange: 'amq.topic',
    routingKey: `#.a.#.${'*.'.repeat(60)}b`,
  })
  await asUser(target, encodeMethod(1, 'queue.declare', { queue: name }), bind)
  await paced(30, 6, async (i) => {
    const pattern = evil[i % evil.length] as string
    const answers = [
      await api.put('/policies/%2F/evil', { pattern, definition: { 'max-length': 1 } }),
      await api.get(`/queues?page=1&use_regex=true&name=${encodeURIComponent(pattern)}`),
    ]
    for (const { status } of answers) assert(status < 500, `status ${status}`)
    await asUser(target, toTopic(`${'a.'.repeat(120)}${i}`))
  })
  return '30 patterns, each as a policy and as a filter of a list; a topic binding with 62 wildcards'
}

export const pathTricks: Attack = async (target) => {
  const ups = [
    '../',
    '..%2f',
    '%2e%2e/',
    '%252e%252e%252f',
    '..\\',
    '..;/',
    '%c0%ae%c0%ae/',
    '/',
    '%00../',
  ]
  const goals = ['etc/passwd', 'package.json', 'api/users', `${target.folder}/server.key`]
  const paths = ['/', '/docs/', '/api/', '/api/version/', '/api/queues/%2F/'].flatMap((base) =>
    ups.flatMap((up) =>
      [1, 2, 4, 12].flatMap((depth) => goals.map((goal) => base + up.repeat(depth) + goal)),
    ),
  )
  await paced(paths.length, 200, async (i) => {
    const answer = await target.exchange('http', httpRequest(`GET ${paths[i]}`, basicAuth(), close))
    assert.doesNotMatch(
      answer,
      /^HTTP\/1.1 5|root:x|devDependencies|password_hash|PRIVATE KEY/,
      paths[i],
    )
  })
  for (const queue of [
    '../escaped',
    '../../../escaped',
    `${target.folder}/escaped`,
    `escaped\0${forgedLine}`,
  ]) {
    const declare = encodeMethod(1, 'queue.declare', {
      queue,
      durable: true,
      arguments: { 'x-queue-type': 'stream' },
    })
    await asUser(
      target,
      declare,
      encodePublish(1, { routingKey: queue }, Buffer.of(1)),
      encodeMethod(1, 'basic.get', { queue }),
    )
  }
  assert.doesNotMatch(readdirSync(target.folder, { recursive: true }).join(), /escaped/)
  return `${paths.length} URLs and 4 names of streams; no file was read or created`
}

export const churn: Attack = async (target) => {
  const opens = Array.from({ length: 2046 }, (_, i) => i + 2).flatMap((channel) => {
    const name = `churn-${channel}`
    return [
      encodeMethod(channel, 'channel.open'),
      encodeMethod(channel, 'exchange.declare', {
        exchange: name,
        type: 'topic',
        autoDelete: true,
      }),
      encodeMethod(channel, 'queue.declare', { exclusive: true }),
      encodeMethod(channel, 'queue.bind', { exchange: name, routingKey: '#' }),
      encodeMethod(channel, 'basic.consume'),
      encodePublish(channel, { exchange: name }, Buffer.of(1)),
      ...(channel % 2 === 0 ? [encodeMethod(channel, 'channel.close')] : []),
    ]
  })
  const rounds = await repeated(async () => {
    await asUser(target, ...opens)
    for (const { service, login, conversations } of dialects) {
      for (const frames of Object.values(conversations)) {
        await asUser(target, ...declarations)
        await target.exchange(service as ListenerName, Buffer.concat([...login, ...frames]))
      }
    }
  })
  await eventually('only the bystander is left', async () => {
    const { connections, channels, consumers, queues } = (
      await new HttpApi(target.broker).get('/overview')
    ).body.object_totals
    return connections === 1 && channels === 1 && consumers === 1 && queues < 20
  })
  return `${rounds} times 2046 channels, exchanges, queues and consumers, and all protocols; none was left`
}
