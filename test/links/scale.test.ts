// Many links and large messages. It is a part of `.ci/nightly links`.

import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { isNightly } from '../support/nightly.ts'
import { eventually } from '../support/wait.ts'
import { sitesOf } from './any-broker.ts'
import { numbered } from './site.ts'

describe.runIf(isNightly)('links at scale', () => {
  let brokers: [Broker, Broker]

  beforeAll(async () => {
    const options = { listen: ['http'], settings: ['max_message_size=128MiB'] }
    brokers = await Promise.all([startWarren(options), startWarren(options)])
  })
  afterAll(() => Promise.all(brokers.map((broker) => broker.stop())))

  it('1000 shovels run on one node', async () => {
    const [near, far] = await sitesOf(() => brokers)
    const names = numbered(1000)
    const parameters = names.map((name) => {
      const value = { ...near.end('src', 'here', name), ...far.end('dest', 'amqp091', 'to') }
      return { vhost: near.vhost, component: 'shovel', name, value }
    })
    expect((await near.api.post('/definitions', { parameters })).status).toBe(204)
    await near.status('shovels', ...names.map(() => ({ state: 'running' })))
    for (const name of names) near.channel.sendToQueue(name, Buffer.from(name))
    expect((await far.texts('to', 1000)).sort()).toEqual(names.sort())
    await near.api.delete(`/vhosts/${near.vhost}`)
    await eventually('only the test is connected', async () => {
      return (await far.api.get('/connections?columns=name')).body.length === 1
    })
  })

  it('a body of 100 MB passes every kind of end', async () => {
    const [near, far] = await sitesOf(() => brokers)
    const body = randomBytes(100_000_000)
    await Promise.all([
      near.fill('a', [body, 'next'], { persistent: true }),
      near.fill('e'),
      far.fill('d'),
    ])
    const chain = [
      { ...near.end('src', 'here', 'a'), ...far.end('dest', 'amqp091', 'b') },
      { ...far.end('src', 'amqp091', 'b'), ...far.end('dest', 'amqp10', 'd') },
      { ...far.end('src', 'amqp10', 'd'), ...near.end('dest', 'here', 'e') },
    ]
    for (const [i, shovel] of chain.entries()) await near.set('shovel', `s${i}`, shovel)
    const [large, next] = await near.take('e', 2)
    expect(large?.content.equals(body)).toBe(true)
    expect(String(next?.content)).toBe('next')
  })
})
