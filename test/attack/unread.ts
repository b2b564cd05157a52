// Attacks of clients that ask for much and read nothing, or that never finish their requests.

import assert from 'node:assert'
import type { Socket } from 'node:net'
import { connect } from 'node:tls'
import { amqp10, manage } from '../fuzz/seeds/amqp10.ts'
import { amqp091, declarations } from '../fuzz/seeds/amqp091.ts'
import { encodeMethod, encodePublish } from '../support/amqp-wire.ts'
import { HttpApi } from '../support/http-api.ts'
import { pause } from '../support/wait.ts'
import {
  bind,
  converse,
  converseMany,
  converseOn,
  declare,
  fanOutTo,
  numbered,
  publish,
  sendAsUser,
  times,
} from './conversations.ts'
import { basicAuth, httpRequest } from './requests.ts'
import type { Attack, Target } from './target.ts'

async function sendWithoutReading(
  sockets: readonly Socket[],
  bytesOf: (i: number) => Buffer | string,
): Promise<void> {
  for (const [i, socket] of sockets.entries()) socket.pause().write(bytesOf(i))
  await pause(6000)
}

const httpSockets = (target: Target, count: number): Socket[] =>
  times(count, () => target.dial('http'))

const post = (path: string, body: string, ...headers: string[]): Buffer =>
  Buffer.from(
    httpRequest(
      `POST /api${path}`,
      'Content-Type: application/json',
      `Content-Length: ${body.length}`,
      ...headers,
    ) + body,
  )

export const unreadStream: Attack = async (target) => {
  await sendAsUser(target, [
    ...declarations,
    encodePublish(1, { routingKey: 's' }, Buffer.alloc(5e6)),
  ])
  const socket = await converse(
    target,
    'amqp',
    [...amqp091.login, encodeMethod(1, 'basic.qos', { prefetchCount: 1 }), declare('ready')],
    'ready',
  )
  const consume = encodeMethod(1, 'basic.consume', {
    queue: 's',
    arguments: { 'x-stream-offset': 'first' },
  })
  await sendWithoutReading([socket], () => Buffer.concat(times(300, () => consume)))
  return '300 consumers of a stream with a message of 5 MB, on one connection that reads nothing'
}

export const unreadGets: Attack = async (target) => {
  const message = encodePublish(1, { exchange: 'amq.fanout' }, Buffer.alloc(5e6, 'a'))
  await sendAsUser(target, [...fanOutTo(200), message])
  const body = JSON.stringify({ count: 1, ackmode: 'ack_requeue_true', encoding: 'base64' })
  await sendWithoutReading(httpSockets(target, 200), (i) =>
    post(`/queues/%2F/q${i}/get`, body, basicAuth()),
  )
  return '200 HTTP requests for a message of 5 MB, whose answers nobody reads'
}

export const unreadLists: Attack = async (target) => {
  await sendAsUser(
    target,
    times(10_000, (i) => declare(`q${i}`)),
  )
  await sendWithoutReading(httpSockets(target, 300), () =>
    httpRequest('GET /api/queues?sort=messages', basicAuth()),
  )
  return '300 lists of 10,000 queues that nobody reads'
}

export const costlyPeeks: Attack = async (target) => {
  await sendAsUser(target, [declare('q'), ...Array(400).fill(publish('', 'q', numbered(8000, 1)))])
  await sendWithoutReading(httpSockets(target, 3), () =>
    post('/queues/%2F/q/peek', '{"count":1000}', basicAuth()),
  )
  return '3 peeks at 400 messages with 8000 headers'
}

export const unfinishedBodies: Attack = async (target) => {
  const request = post('/exchanges/%2F/amq.direct/publish', ' '.repeat(9e6), basicAuth())
  await sendWithoutReading(httpSockets(target, 200), () => request.subarray(0, -1))
  return '200 HTTP bodies of 9 MB from a user, each without its last byte'
}

export const unfinishedWebhooks: Attack = async (target) => {
  const value = { queue: 'q', signature: 'github', secret: 's'.repeat(32) }
  const { status } = await new HttpApi(target.broker).put('/parameters/http-source/%2F/hook', {
    value,
  })
  assert.equal(status, 201)
  const request = post(
    '/http-sources/%2F/hook',
    ' '.repeat(1e6),
    'X-GitHub-Delivery: 1',
    'X-Hub-Signature-256: 1',
  )
  await sendWithoutReading(httpSockets(target, 2000), () => request.subarray(0, -1))
  return '2000 bodies of 1 MB from strangers to an HTTP source, each without its last byte'
}

export const unreadTls: Attack = async (target) => {
  await sendAsUser(target, fanOutTo(200))
  for (let i = 0; i < 200; i++) {
    const socket = connect({ socket: target.dial('amqp/ssl'), rejectUnauthorized: false })
    const consume = encodeMethod(1, 'basic.consume', { queue: `q${i}`, consumerTag: 'ready' })
    await converseOn(
      socket.on('error', () => {}),
      [...amqp091.login, consume],
      'ready',
    )
    socket.pause()
  }
  await sendAsUser(target, [encodePublish(1, { exchange: 'amq.fanout' }, Buffer.alloc(5e6))])
  await pause(5000)
  return 'a message of 5 MB to 200 consumers with TLS that read nothing'
}

export const bindingLists: Attack = async (target) => {
  await sendAsUser(target, [declare('q'), ...times(10_000, (i) => bind('amq.direct', 'k', { i }))])
  const sockets = await converseMany(50, target, 'amqp', () => amqp10.login, 'product')
  await sendWithoutReading(sockets, () =>
    Buffer.concat(manage(['GET', '/bindings?src=amq.direct&dstq=q&key=k'])),
  )
  return '50 clients of AMQP 1.0 that ask for 10,000 bindings at one moment'
}
