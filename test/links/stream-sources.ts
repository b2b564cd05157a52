// Shovels of Warren that read a stream which does not store their place.

import { expect, it, onTestFinished } from 'vitest'
import { consume } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { startProxy } from '../support/proxy.ts'
import { eventually } from '../support/wait.ts'
import type { Pair } from './any-broker.ts'
import { sitesOf } from './any-broker.ts'
import { restartableWarren } from './faults.ts'
import { numbered, Site } from './site.ts'

const protocols = ['amqp091', 'amqp10'] as const

async function shovelByProxy(pair: Pair, protocol: (typeof protocols)[number], type: string) {
  const [near, far] = await sitesOf(pair)
  const { port } = pair()[1]
  const proxy = await startProxy(pair()[1])
  onTestFinished(() => proxy.stop())
  await far.channel.assertQueue('from', { arguments: { 'x-queue-type': type } })
  const limit = { maxLength: 2, arguments: { 'x-overflow': 'reject-publish' } }
  await near.channel.assertQueue('to', limit)
  const source = far.end('src', protocol, 'from')
  // Warren would store the place of a shovel that begins at `next`.
  const isLast = protocol === 'amqp091' && type === 'stream'
  await near.set('shovel', 's', {
    ...source,
    ...(isLast ? { 'src-consumer-args': { 'x-stream-offset': 'last' } } : {}),
    'src-uri': String(source['src-uri']).replace(`:${port}`, `:${proxy.port}`),
    ...near.end('dest', 'here', 'to'),
    'reconnect-delay': 0.05,
  })
  await near.status('shovels', { state: 'running' })
  return { near, far, proxy }
}

function readers({ channel }: Site, count: number) {
  return eventually(
    `${count} read`,
    async () => (await channel.checkQueue('from')).consumerCount === count,
  )
}

/** Keeps the shovel from its source meanwhile, by a destination that is missing. */
async function whileAway(near: Site, act: () => Promise<unknown>): Promise<void> {
  const { value } = (await near.api.get(`/parameters/shovel/${near.vhost}/s`)).body
  await near.set('shovel', 's', { ...value, 'dest-queue': 'missing', 'dest-predeclared': true })
  await near.status('shovels', { state: 'terminated' })
  await act()
  await near.set('shovel', 's', value)
}

export function shovelsFromStreams(pair: Pair): void {
  reconnects(pair)
  restarts(pair)
}

function reconnects(pair: Pair): void {
  it.each(protocols)('a shovel skips nothing of a stream when it reconnects (%s)', async (each) => {
    const { near, far, proxy } = await shovelByProxy(pair, each, 'stream')
    const bodies = numbered(8)
    await far.publish('', 'from', bodies.slice(0, 1))
    await near.status('shovels', { forwarded: 1 })
    for (const body of bodies.slice(1, 5)) await far.publish('', 'from', [body])
    await near.status('shovels', { blocked_status: 'blocked', forwarded: 2 })
    proxy.cut()
    await far.publish('', 'from', bodies.slice(5))
    expect((await near.texts('to', 8)).sort()).toEqual(bodies)
  })

  it.each(protocols)('a shovel skips nothing before its first message (%s)', async (each) => {
    const { near, far } = await shovelByProxy(pair, each, 'stream')
    await readers(far, 1)
    await whileAway(near, async () => {
      for (const body of 'ab') await far.publish('', 'from', [body])
    })
    expect(await near.texts('to', 2)).toEqual(['a', 'b'])
  })

  it.each(protocols)('a shovel goes on in a queue that has had no message (%s)', async (each) => {
    const { near, far } = await shovelByProxy(pair, each, 'classic')
    await readers(far, 1)
    await whileAway(near, () => far.publish('', 'from', ['a']))
    expect(await near.texts('to', 1)).toEqual(['a'])
  })

  it.each(['here', 'amqp091'] as const)(
    'a shovel reads a stream that was made anew from its beginning, but no other (%s)',
    async (protocol) => {
      const [near] = await sitesOf(pair)
      const declare = () =>
        near.channel.assertQueue('from', { arguments: { 'x-queue-type': 'stream' } })
      await declare()
      await near.publish('', 'from', ['too early'])
      await near.fill('to')
      const ends = { ...near.end('src', protocol, 'from'), ...near.end('dest', 'here', 'to') }
      await near.set('shovel', 's', ends)
      await readers(near, 1)
      await whileAway(near, () => near.publish('', 'from', ['a']))
      expect(await near.texts('to', 1)).toEqual(['a'])
      await whileAway(near, async () => {
        await near.channel.deleteQueue('from')
        await declare()
        for (const body of 'bc') await near.publish('', 'from', [body])
      })
      expect(await near.texts('to', 2)).toEqual(['b', 'c'])
    },
  )

  it.each(protocols)(
    'a shovel goes on in a queue whose messages have offsets (%s)',
    async (each) => {
      const { near, far, proxy } = await shovelByProxy(pair, each, 'classic')
      far.channel.sendToQueue('from', Buffer.from('a'), { headers: { 'x-stream-offset': 7 } })
      await near.status('shovels', { forwarded: 1 })
      proxy.cut()
      await far.publish('', 'from', ['b'])
      await eventually('the next message has come', async () => {
        const message = await near.channel.get('to', { noAck: true })
        return message !== false && String(message.content) === 'b'
      })
    },
  )
}

/** A shovel from a stream of `far` to a queue there. Warren itself would store the place of one that begins at `next`. */
export async function streamShovel(
  far: Site,
  protocol: (typeof protocols)[number],
  name: string = protocol,
): Promise<object> {
  await far.channel.assertQueue(name, { arguments: { 'x-queue-type': 'stream' } })
  await far.fill(`${name}.out`)
  return {
    ...far.end('src', protocol, name),
    ...(protocol === 'amqp091' ? { 'src-consumer-args': { 'x-stream-offset': 'last' } } : {}),
    ...far.end('dest', 'amqp091', `${name}.out`),
  }
}

function restarts(pair: Pair): void {
  it('a shovel skips nothing of a stream when its broker restarts', async () => {
    const near = await restartableWarren('near', ['http'])
    const far = await Site.on(pair()[1])
    const api = () => new HttpApi(near.broker)
    const both = (like: object) =>
      expect.poll(async () => (await api().get('/shovels')).body).toMatchObject([like, like])
    const publish = async (...bodies: string[]): Promise<void> => {
      for (const body of bodies) for (const each of protocols) await far.publish('', each, [body])
    }
    for (const each of protocols)
      await api().put(`/parameters/shovel/%2F/${each}`, { value: await streamShovel(far, each) })
    await both({ state: 'running' })
    await publish('a')
    await both({ forwarded: 1 })
    await near.restart('SIGTERM', () => publish('b', 'c'))
    for (const each of protocols) expect(await far.texts(`${each}.out`, 3)).toEqual(['a', 'b', 'c'])
    await near.restart('SIGKILL', () => publish('d', 'e'))
    for (const each of protocols) {
      const inbox = await consume(far.channel, `${each}.out`, { noAck: true })
      await eventually('the last has come', async () => (await inbox.bodies(0)).includes('e'))
      expect((await inbox.bodies(0)).join('')).toMatch(/^b?c?de$/)
    }
  })

  it('a shovel keeps its place until it gets another stream or is deleted', async () => {
    const [near, far] = await sitesOf(pair)
    const first = await streamShovel(far, 'amqp091', 'first')
    await far.publish('', 'first', ['a'])
    await near.set('shovel', 's', first)
    await near.status('shovels', { forwarded: 1 })
    // This failure has a word by which the refusal of an offset is known.
    await near.set('shovel', 's', {
      ...first,
      'dest-queue': 'filter',
      'dest-predeclared': true,
      'reconnect-delay': 0.05,
    })
    await near.status('shovels', { state: 'terminated' })
    for (const body of 'bc') await far.publish('', 'first', [body])
    await far.fill('filter')
    expect(await far.texts('filter', 2)).toEqual(['b', 'c'])

    const second = await streamShovel(far, 'amqp091', 'second')
    await far.publish('', 'second', ['x'])
    for (let i = 0; i < 2; i++) {
      await near.set('shovel', 's', second)
      expect(await far.texts('second.out', 1)).toEqual(['x'])
      await near.api.delete(`/parameters/shovel/${near.vhost}/s`)
      await near.status('shovels')
    }
  })
}
