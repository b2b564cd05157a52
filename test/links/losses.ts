// Where a link of Warren could lose messages without a word, with Warren or RabbitMQ at the other end.

import { expect, it, onTestFinished } from 'vitest'
import { startProxy } from '../support/proxy.ts'
import { eventually } from '../support/wait.ts'
import type { Pair } from './any-broker.ts'
import { federate, sitesOf } from './any-broker.ts'
import type { Site } from './site.ts'
import { numbered } from './site.ts'
import { streamShovel } from './stream-sources.ts'

const soon = { 'reconnect-delay': 0.05 }

async function problemsIn({ api, vhost }: Site, code: string): Promise<string[]> {
  const problems: { code: string; text: string; object: { vhost?: string } }[] = (
    await api.get('/problems')
  ).body
  return problems
    .filter((each) => each.code === code && each.object.vhost === vhost)
    .map(({ text }) => text)
}

async function declareAnew({ channel }: Site, exchange: string): Promise<void> {
  await channel.deleteExchange(exchange)
  await channel.assertExchange(exchange, 'topic')
}

export function linksLoseNothing(pair: Pair): void {
  atExchanges(pair)
  atQueues(pair)
  inFederation(pair)
}

function atExchanges(pair: Pair): void {
  it('a shovel keeps its subscription while it is down, follows its key, and cleans up', async () => {
    const [near, far] = await sitesOf(pair)
    await far.channel.assertExchange('x', 'topic')
    const shovel = {
      'src-uri': far.uri,
      'src-exchange': 'x',
      'src-exchange-key': 'a',
      ...near.end('dest', 'here', 'to'),
      ...soon,
    }
    await near.set('shovel', 's', { ...shovel, 'dest-predeclared': true, 'reconnect-delay': 0 })
    await near.status('shovels', { state: 'terminated' })
    await far.publish('x', 'a', ['while it was down'])
    await near.fill('to')
    await near.set('shovel', 's', { ...shovel, 'src-exchange-key': 'b' })
    expect(await near.texts('to', 1)).toEqual(['while it was down'])
    await far.bindingKeys('x', ['b'])

    await declareAnew(far, 'x')
    await far.bindingKeys('x', ['b'])
    await far.publish('x', 'b', ['from the new exchange'])
    expect(await near.texts('to', 1)).toEqual(['from the new exchange'])
    await near.api.delete(`/parameters/shovel/${near.vhost}/s`)
    await eventually(
      'its queue is gone',
      async () => (await far.api.get(`/queues/${far.vhost}`)).body.length === 0,
    )
  })

  it.each(['here', 'there'])('a shovel tells what dest-exchange drops (%s)', async (where) => {
    const [near, far] = await sitesOf(pair)
    const to = where === 'here' ? near : far
    await to.fill('to')
    await to.channel.bindQueue('to', 'amq.direct', 'wanted')
    await near.fill('from', ['lost', Buffer.alloc(300_000)])
    await near.channel.bindQueue('from', 'amq.fanout', '')
    await near.publish('amq.fanout', 'wanted', ['kept'])
    const uri = to === near ? near.localUri : far.uri
    await near.set('shovel', 's', {
      ...near.end('src', 'here', 'from'),
      'dest-uri': uri,
      'dest-exchange': 'amq.direct',
    })
    expect(await to.texts('to', 1)).toEqual(['kept'])
    await near.status('shovels', {
      state: 'running',
      unroutable: 2,
      reason: expect.stringContaining('dropped'),
    })
    expect(
      await eventually(
        'it is a problem',
        async () => (await problemsIn(near, 'link_unroutable'))[0],
      ),
    ).toContain('2 messages')
  })
}

function atQueues(pair: Pair): void {
  it('a shovel stops if two URIs lead to the same queue', async () => {
    const [near, far] = await sitesOf(pair)
    const proxy = await startProxy(pair()[1])
    onTestFinished(() => proxy.stop())
    await far.fill('q', ['a'])
    await near.set('shovel', 's', {
      ...far.end('src', 'amqp091', 'q'),
      'dest-uri': far.uri.replace(`:${pair()[1].port}`, `:${proxy.port}`),
      'dest-queue': 'q',
    })
    await near.status('shovels', {
      state: 'terminated',
      forwarded: 0,
      reason: expect.stringContaining('its own source'),
    })
    expect(await far.length('q')).toBe(1)
  })

  it('a shovel stops before broken connections use up the delivery limit of its source', async () => {
    const [near, far] = await sitesOf(pair)
    const proxy = await startProxy(pair()[1])
    onTestFinished(() => proxy.stop())
    await far.channel.assertQueue('from', { arguments: { 'x-queue-type': 'quorum' } })
    await far.publish('', 'from', ['a'])
    await near.channel.assertQueue('to', {
      maxLength: 0,
      arguments: { 'x-overflow': 'reject-publish' },
    })
    await near.set('shovel', 's', {
      'src-uri': far.uri.replace(`:${pair()[1].port}`, `:${proxy.port}`),
      'src-queue': 'from',
      ...near.end('dest', 'here', 'to'),
      'reconnect-delay': 0.001,
    })
    await eventually(
      'it has stopped',
      async () => {
        const [status] = (await near.api.get(`/shovels/${near.vhost}`)).body
        if (status?.blocked_status === 'blocked') proxy.cut()
        return status?.reason?.includes('delivery-limit')
      },
      25_000,
    )
    expect(await far.texts('from', 1)).toEqual(['a'])
  })

  it.each([
    ['amqp091', 2],
    ['amqp10', 9],
  ] as const)(
    'a shovel reads all of a stream that was made anew (%s, %i messages)',
    async (protocol, count) => {
      const [near, far] = await sitesOf(pair)
      const shovel = { ...(await streamShovel(far, protocol, 'log')), ...soon }
      await near.set('shovel', 's', shovel)
      await near.status('shovels', { state: 'running' })
      await far.publish('', 'log', ['a'])
      await near.status('shovels', { forwarded: 1 })
      await far.publish('', 'log', ['b', 'c'])
      await near.status('shovels', { forwarded: 3 })
      await near.set('shovel', 's', {
        ...shovel,
        'dest-queue': 'missing',
        'dest-predeclared': true,
        'reconnect-delay': 0,
      })
      await near.status('shovels', { state: 'terminated' })
      await far.channel.deleteQueue('log')
      await streamShovel(far, protocol, 'log')
      await far.publish('', 'log', numbered(count))
      await near.set('shovel', 's', shovel)
      expect(await far.texts('log.out', 3 + count)).toEqual(['a', 'b', 'c', ...numbered(count)])
    },
  )
}

function inFederation(pair: Pair): void {
  it('a federation link binds again when its upstream exchange was declared anew', async () => {
    const [near, far] = await sitesOf(pair)
    await federate(near, far, soon)
    await near.channel.bindQueue('q', 'federated.x', 'a.*')
    await far.bindingKeys('federated.x', ['a.*'])
    await declareAnew(far, 'federated.x')
    await far.bindingKeys('federated.x', ['a.*'])
    await far.publish('federated.x', 'a.1', ['m'])
    expect(await near.texts('q', 1)).toEqual(['m'])
  })

  it('a federation link does not share its upstream queue', async () => {
    const [near, far] = await sitesOf(pair)
    await federate(near, far)
    await near.status('federation-links', { status: 'running' })
    const [{ name }] = (await far.api.get(`/queues/${far.vhost}`)).body
    await eventually('it reads', async () => (await far.channel.checkQueue(name)).consumerCount > 0)
    // It has the name that the link of a second broker with the same cluster_name would have.
    await near.set('federation-upstream', 'twin', { uri: far.uri })
    await near.status(
      'federation-links',
      { status: 'running' },
      { status: 'error', error: expect.stringContaining('cluster_name') },
    )
    expect((await far.channel.checkQueue(name)).consumerCount).toBe(1)
  })

  it('a policy that names an unknown upstream or set is a problem', async () => {
    const [near, far] = await sitesOf(pair)
    await near.set('federation-upstream-set', 'set', [{ upstream: 'hub' }])
    const problems = () => problemsIn(near, 'unknown_upstream')
    for (const [key, name, text] of [
      ['federation-upstream', 'hub', "the upstream 'hub'"],
      ['federation-upstream-set', 'typo', "the upstream set 'typo'"],
      ['federation-upstream-set', 'set', "whose upstream 'hub'"],
    ] as const) {
      await near.setPolicy('^x$', { [key]: name })
      await expect.poll(problems).toEqual([expect.stringContaining(text)])
    }
    await near.set('federation-upstream', 'hub', { uri: far.uri })
    await expect.poll(problems).toEqual([])
  })
}
