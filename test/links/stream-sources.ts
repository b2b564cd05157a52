// Shovels of Warren that read a stream which does not store their place.

import { expect, it, onTestFinished } from 'vitest'
import { startProxy } from '../support/proxy.ts'
import { eventually } from '../support/wait.ts'
import type { Pair } from './any-broker.ts'
import { sitesOf } from './any-broker.ts'
import { numbered } from './site.ts'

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

export function shovelsFromStreams(pair: Pair): void {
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
