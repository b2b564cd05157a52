// What holds for the links of Warren and of RabbitMQ alike, with either at the other end. links.test.ts runs
// it between two Warrens, and rabbitmq.test.ts in both directions with a RabbitMQ.

import { randomBytes } from 'node:crypto'
import { expect, it } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { consume } from '../support/clients.ts'
import { eventually } from '../support/wait.ts'
import { numbered, Site } from './site.ts'

/** The broker that runs the links, and the other one. */
export type Pair = () => readonly [near: Broker, far: Broker]

export async function sitesOf(pair: Pair): Promise<[Site, Site]> {
  return [await Site.on(pair()[0]), await Site.on(pair()[1])]
}

export function shovelsOfAnyBroker(pair: Pair): void {
  it.each([
    ['here', 'here', 'on-confirm'],
    ['here', 'amqp091', 'on-confirm'],
    ['amqp091', 'here', 'on-confirm'],
    ['here', 'amqp10', 'on-confirm'],
    ['amqp10', 'here', 'on-confirm'],
    ['amqp091', 'amqp10', 'on-publish'],
    ['amqp10', 'amqp091', 'no-ack'],
    ['here', 'amqp091', 'no-ack'],
  ] as const)('a shovel from %s to %s (%s) keeps order and content', async (src, dest, mode) => {
    const [near, far] = await sitesOf(pair)
    const [from, to] = [src === 'here' ? near : far, dest === 'here' ? near : far]
    const bodies = ['', ...numbered(200), randomBytes(1_200_000).toString('hex'), 'last']
    await from.fill('from', bodies, { persistent: true })
    await to.fill('to')
    await near.set('shovel', 's', {
      ...from.end('src', src, 'from'),
      ...to.end('dest', dest, 'to'),
      'ack-mode': mode,
      'src-prefetch-count': 50,
    })
    const texts = await to.texts('to', bodies.length)
    expect(texts.findIndex((text, i) => text !== bodies[i])).toBe(-1)
    await eventually('the source has all acknowledgements', async () => {
      return (await from.api.get(`/queues/${from.vhost}/from`)).body.messages === 0
    })
  })

  it('a shovel between exchanges keeps keys, and adds properties and forward headers', async () => {
    const [near, far] = await sitesOf(pair)
    await near.fill('to')
    await near.channel.bindQueue('to', 'amq.direct', 'a.b')
    await near.set('shovel', 's', {
      'src-uri': far.uri,
      'src-exchange': 'amq.topic',
      'src-exchange-key': 'a.*',
      'dest-uri': near.localUri,
      'dest-exchange': 'amq.direct',
      'dest-add-forward-headers': true,
      'dest-add-timestamp-header': true,
      'dest-publish-properties': { app_id: 'shovel', delivery_mode: 2 },
    })
    await near.status('shovels', {
      name: 's',
      vhost: near.vhost,
      type: 'dynamic',
      state: 'running',
      blocked_status: 'running',
      node: expect.stringContaining('@'),
      timestamp: expect.stringMatching(/^\d{4}-\d\d-\d\d \d+:\d\d:\d\d$/),
      src_uri: far.shownUri,
      src_protocol: 'amqp091',
      src_exchange: 'amq.topic',
      src_exchange_key: 'a.*',
      dest_uri: near.localUri,
      dest_exchange: 'amq.direct',
    })
    await far.publish('amq.topic', 'a.b', ['m'], { messageId: 'id', headers: { own: 1 } })
    const [message] = await near.take('to', 1)
    expect(message?.properties).toMatchObject({ appId: 'shovel', deliveryMode: 2, messageId: 'id' })
    expect(message?.properties.headers).toEqual({
      own: 1,
      'x-shovelled-timestamp': expect.closeTo(Date.now() / 1000, -3),
      'x-shovelled': [
        {
          'shovelled-by': expect.any(String),
          'shovel-type': 'dynamic',
          'shovel-name': 's',
          'shovel-vhost': near.vhost,
          'src-uri': far.shownUri,
          'src-exchange': 'amq.topic',
          'src-exchange-key': 'a.*',
          'dest-uri': near.localUri,
          'dest-exchange': 'amq.direct',
        },
      ],
    })
  })

  it.each([
    ['queue-length', 10],
    [4, 4],
  ])('a shovel with src-delete-after %s moves %i messages and goes', async (after, count) => {
    const [near, far] = await sitesOf(pair)
    await far.fill('from', numbered(10))
    const ends = { ...far.end('src', 'amqp091', 'from'), ...near.end('dest', 'here', 'to') }
    await near.set('shovel', 's', { ...ends, 'src-delete-after': after })
    await eventually('the shovel is gone', async () => {
      return (await near.api.get(`/parameters/shovel/${near.vhost}/s`)).status === 404
    })
    expect(await near.texts('to', count)).toEqual(numbered(count))
    expect(await far.texts('from', 10 - count)).toEqual(numbered(10).slice(count))
  })
}

/** Federates the topic exchange `federated.x` of `site`, which has the queue `q`. */
export async function federate(site: Site, from: Site, more: object = {}): Promise<void> {
  await site.channel.assertExchange('federated.x', 'topic')
  await site.fill('q')
  await site.set('federation-upstream', 'hub', { uri: from.uri, ...more })
  await site.setPolicy('^federated\\.', { 'federation-upstream-set': 'all' })
}

export function federationOfAnyBroker(pair: Pair): void {
  it('a federated exchange gets what its bindings ask for, and cleans up', async () => {
    const [near, far] = await sitesOf(pair)
    await federate(near, far, { expires: 3_600_000 })
    await near.channel.bindQueue('q', 'federated.x', 'a.*')
    const [link] = await near.status('federation-links', {
      type: 'exchange',
      exchange: 'federated.x',
      upstream_exchange: 'federated.x',
      vhost: near.vhost,
      upstream: 'hub',
      uri: far.shownUri,
      status: 'running',
      local_connection: expect.any(String),
    })
    await far.bindingKeys('federated.x', ['a.*'])
    await far.publish('federated.x', 'b.1', ['unwanted'])
    await far.publish('federated.x', 'a.1', ['wanted'], { userId: 'guest', appId: 'app' })
    const [message] = await near.take('q', 1)
    expect(message?.fields).toMatchObject({ exchange: 'federated.x', routingKey: 'a.1' })
    expect(message?.properties).toMatchObject({ userId: undefined, appId: 'app' })
    const nameOf = async ({ api }: Site) => (await api.get('/cluster-name')).body.name
    const hop = { uri: far.shownUri, exchange: 'federated.x', redelivered: false, vhost: far.vhost }
    expect(message?.properties.headers).toEqual({
      'x-received-from': [{ ...hop, 'cluster-name': await nameOf(far) }],
    })
    const queues = async () => (await far.api.get(`/queues/${far.vhost}`)).body
    expect(await queues()).toMatchObject([
      {
        name: `federation: federated.x -> ${await nameOf(near)}:${near.vhost}:federated.x`,
        arguments: { 'x-expires': 3_600_000, 'x-internal-purpose': 'federation' },
      },
    ])

    const restart = `/federation-links/vhost/${near.vhost}/${link.id}/${link.node}/restart`
    expect((await near.api.delete(restart)).status).toBe(204)
    await near.channel.bindQueue('q', 'federated.x', 'b.*')
    await far.bindingKeys('federated.x', ['a.*', 'b.*'])
    await near.channel.unbindQueue('q', 'federated.x', 'a.*')
    await far.bindingKeys('federated.x', ['b.*'])
    await near.channel.deleteQueue('q')
    await far.bindingKeys('federated.x', [])
    await near.api.delete(`/policies/${near.vhost}/links`)
    await eventually('the upstream queue is deleted', async () => (await queues()).length === 0)
  })

  it('a federated queue fetches messages only while it has idle consumers', async () => {
    const [near, far] = await sitesOf(pair)
    await far.fill('jobs', numbered(500), { CC: 'other' })
    await near.fill('jobs')
    await near.set('federation-upstream', 'hub', { uri: far.uri, 'prefetch-count': 5 })
    await near.setPolicy('^jobs$', { 'federation-upstream': 'hub' })
    await near.status('federation-links', {
      type: 'queue',
      queue: 'jobs',
      upstream_queue: 'jobs',
      consumer_tag: 'federation-link-hub',
      status: 'running',
    })
    expect(await far.channel.checkQueue('jobs')).toMatchObject({
      messageCount: 500,
      consumerCount: 0,
    })

    await near.channel.prefetch(1)
    const busy = await consume(near.channel, 'jobs')
    await busy.bodies(1)
    await eventually('the link stops consuming', async () => {
      return (await far.channel.checkQueue('jobs')).consumerCount === 0
    })
    expect(await far.length('jobs')).toBeGreaterThan(400)
    const headers = {
      'x-received-from': [
        { uri: far.shownUri, queue: 'jobs', redelivered: false, 'visit-count': 1 },
      ],
      'x-original-exchange': '',
      'x-original-routing-key': 'jobs',
    }
    expect(busy.messages[0]?.properties.headers).toEqual({ ...headers, 'x-original-cc': ['other'] })

    await far.fill('jobs', ['500'])
    const rest = await near.take('jobs', 500)
    expect(rest.map(({ content }) => String(content))).toEqual(numbered(501).slice(1))
    expect(rest.at(-1)?.properties.headers).toEqual(headers)
  })
}

/** Both brokers run links here. */
export function ringsOfAnyBroker(pair: Pair): void {
  it.each([
    [1, [1, 1, 0]],
    [10, [1, 1, 1]],
  ])('in a ring of three with max-hops %i, the sites get %j copies', async (hops, copies) => {
    const ring = [...(await sitesOf(pair)), await Site.on(pair()[0])]
    for (const [i, site] of ring.entries()) {
      await federate(site, ring.at(i - 1) as Site, { 'max-hops': hops })
      await site.channel.bindQueue('q', 'federated.x', '#')
    }
    for (const site of ring)
      await site.bindingKeys('federated.x', Array(Math.min(hops + 1, 3)).fill('#'))
    // Each message follows the first one over the next link, so a copy too many would have come before it.
    const inboxes = await Promise.all(ring.map(({ channel }) => consume(channel, 'q')))
    const textsAt = (i: number) =>
      inboxes[i % 3]?.messages.map(({ content }) => String(content)) ?? []
    for (const [i, site] of ring.entries()) {
      await site.publish('federated.x', 'key', [`from ${i}`])
      await eventually('it has made a hop', () => textsAt(i + 1).includes(`from ${i}`))
    }
    expect(ring.map((_, i) => textsAt(i).filter((text) => text === 'from 0').length)).toEqual(
      copies,
    )
  })
}
