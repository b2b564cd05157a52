// How AMQP 1.0 tells that something is refused: by the end of a link or of its session, or by a status
// of the management node. Names are chosen to look like the texts of other refusals.

import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import type { Composite } from '../../gateways/amqp10/codec/spec.ts'
import type { AmqpValue } from '../../shared/amqp10/value.ts'
import { bool, stringMap, utf8 } from '../../shared/amqp10/value.ts'
import { Amqp10Peer, soleOpen } from '../support/amqp10-peer.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'

let broker: Broker
const peers: Amqp10Peer[] = []

beforeAll(async () => {
  const settings = ['shards=1', 'deprecated_features.permit.amqp_address_v1=true']
  broker = await startWarren({ admin: true, settings })
  await broker.must({ op: 'addVhost', name: 'small' })
  const all = { configure: '.*', write: '.*', read: '.*' }
  await broker.must({ op: 'setPermissions', user: 'guest', vhost: 'small', ...all })
  await broker.must({ op: 'setVhostLimits', vhost: 'small', limits: { 'max-queues': 0 } })
  await broker.must({ op: 'addUser', name: 'stranger', password: 'stranger', tags: [] })
  const none = { configure: '^$', write: '^$', read: '^$' }
  await broker.must({ op: 'setPermissions', user: 'stranger', vhost: '/', ...none })
})
afterEach(() => {
  for (const peer of peers.splice(0)) peer.destroy()
})
afterAll(() => broker.stop())

async function begin(user = 'guest', vhost = '/'): Promise<Amqp10Peer> {
  const open = { hostname: `vhost:${vhost}` }
  const peer = await Amqp10Peer.open(broker, { user, password: user, open })
  peers.push(peer)
  await peer.begin()
  return peer
}

function errorOf({ error }: Composite<'end'> | Composite<'detach'>): string {
  return `${error?.condition} ${error?.description}`
}

test('a sole connection is safe from other users, and counts only in its vhost', async () => {
  const open = soleOpen('mine', 1)
  const first = await Amqp10Peer.open(broker, { open })
  const stranger = await Amqp10Peer.open(broker, { user: 'stranger', password: 'stranger', open })
  const elsewhere = await Amqp10Peer.open(broker, { open: { ...open, hostname: 'vhost:small' } })
  peers.push(first, stranger, elsewhere)
  expect((await stranger.expect('close')).performative.error?.condition).toBe('amqp:invalid-field')
  await first.begin()
  await elsewhere.begin()
})

test.each(['classic', 'quorum'])(
  'an address of version 1 takes a durable %s queue as it is',
  async (type) => {
    const peer = await begin()
    await peer.manage()
    const fields = stringMap({ arguments: stringMap({ 'x-queue-type': utf8(type) }) })
    expect((await peer.request('PUT', `/queues/${type}`, fields)).status).toBe('201')
    expect((await peer.attachSender(0, `/queue/${type}`)).target).toBeTruthy()
    expect((await peer.attachReceiver(1, type, 1)).source).toBeTruthy()
  },
)

describe('a user without permission', () => {
  const refused = (access: string, what: string): string =>
    `amqp:unauthorized-access ${access} access to ${what} in vhost '/' refused for user 'stranger'`

  test('loses the session by attaching to an exchange, whatever its name', async () => {
    const peer = await begin('stranger')
    void peer.attachSender(0, '/exchanges/%20internal%20').catch(() => undefined)
    const { performative } = await peer.expect('end')
    expect(errorOf(performative)).toBe(refused('write', "exchange ' internal '"))
  })

  test('loses the session by declaring a queue, whatever its name', async () => {
    const peer = await begin('stranger')
    await peer.manage()
    void peer.request('PUT', '/queues/queue%20limit', stringMap({})).catch(() => undefined)
    const { performative } = await peer.expect('end')
    expect(errorOf(performative)).toBe(refused('configure', "queue 'queue limit'"))
  })

  test.each([
    ['GET', '/bindings?src=amq.direct&dstq=q&key=k'],
    ['GET', '/bindings?src=amq.direct&dstq=q'],
    ['DELETE', '/bindings/src=amq.direct;dstq=q;key=k;args='],
  ])('loses the session by %s %s, even if there is no such binding', async (method, path) => {
    const peer = await begin('stranger')
    await peer.manage()
    void peer.request(method, path).catch(() => undefined)
    const { performative } = await peer.expect('end')
    expect(errorOf(performative)).toBe(refused('write', "queue 'q'"))
  })
})

test.each(['&key=secret', ''])('topic permissions hide bindings from "%s"', async (key) => {
  const [user, vhost] = [`limited${key}`, '/']
  await broker.must({ op: 'addUser', name: user, password: user, tags: [] })
  await broker.must({ op: 'setPermissions', user, vhost, configure: '', write: '.*', read: '.*' })
  const limits = { exchange: 'amq.topic', write: '', read: '^open$' }
  await broker.must({ op: 'setTopicPermissions', user, vhost, ...limits })
  const peer = await begin(user)
  await peer.manage()
  const path = '/bindings?src=amq.topic&dstq=q'
  expect((await peer.request('GET', `${path}&key=open`)).status).toBe('200')
  void peer.request('GET', path + key).catch(() => undefined)
  expect(errorOf((await peer.expect('end')).performative)).toMatch(/unauthorized-access .*topic/)
})

test('a link that needs one queue more than the vhost may have is detached for that', async () => {
  const peer = await begin('guest', 'small')
  await peer.attachReceiver(0, '/queue/new', 0)
  const { performative } = await peer.expect('detach')
  const text = "cannot declare queue 'new': queue limit in vhost 'small' (0) is reached"
  expect(errorOf(performative)).toBe(`amqp:resource-limit-exceeded ${text}`)
})

describe('the management node answers', () => {
  const quorum = { durable: bool(false), arguments: stringMap({ 'x-queue-type': utf8('quorum') }) }
  const rows: readonly [string, string, Readonly<Record<string, AmqpValue>>, string, string][] = [
    [
      'a queue that exists with other properties',
      '/queues/queue%20limit',
      { auto_delete: bool(true) },
      '409',
      "inequivalent arg 'auto_delete' for queue 'queue limit' in vhost '/': received 'true' but current is 'false'",
    ],
    [
      'properties that the type of queue does not have',
      '/queues/q',
      quorum,
      '400',
      "invalid property 'non-durable' for queue 'q' in vhost '/'",
    ],
    [
      'a type of exchange that does not exist',
      '/exchanges/x',
      { type: utf8('x-none') },
      '400',
      "unknown exchange type 'x-none'",
    ],
    [
      'an exchange with a reserved name',
      '/exchanges/amq.new',
      { type: utf8('fanout') },
      '403',
      "exchange 'amq.new' in vhost '/' starts with reserved prefix 'amq.'",
    ],
  ]

  test.each(rows)('%s: PUT %s', async (_what, path, fields, status, text) => {
    const peer = await begin()
    await peer.manage()
    if (path === '/queues/queue%20limit') {
      expect((await peer.request('PUT', path, stringMap({}))).status).toBe('201')
    }
    const answer = await peer.request('PUT', path, stringMap(fields))
    expect([answer.status, answer.body.value]).toEqual([status, text])
  })

  test('one queue more than the vhost may have', async () => {
    const peer = await begin('guest', 'small')
    await peer.manage()
    const { status } = await peer.request('PUT', '/queues/new', stringMap({}))
    expect(status).toBe('403')
  })
})
