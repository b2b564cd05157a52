// A policymaker must not be able to fill the memory with links, or to hold up the links of other vhosts.

import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { federate, sitesOf } from './any-broker.ts'
import { numbered } from './site.ts'

let broker: Broker
const pair = (): [Broker, Broker] => [broker, broker]

beforeAll(async () => {
  broker = await startWarren({ listen: ['http'], settings: ['links.max_per_vhost=3'] })
})
afterAll(() => broker.stop())

it('a vhost has a limit on runtime parameters of all kinds together', async () => {
  const [site, other] = await sitesOf(pair)
  const upstream = { uri: other.localUri }
  await site.set('federation-upstream-set', 'set', [])
  for (const name of numbered(2)) await site.set('federation-upstream', name, upstream)
  const path = `/parameters/federation-upstream/${site.vhost}`
  expect(await site.api.put(`${path}/2`, { value: upstream })).toMatchObject({
    status: 400,
    body: { reason: expect.stringContaining('links.max_per_vhost') },
  })
  await site.set('federation-upstream', '1', { ...upstream, 'max-hops': 2 })
  await other.set('federation-upstream', '2', upstream)
  await site.api.delete(`${path}/0`)
  await site.set('federation-upstream', '2', upstream)
})

it('federation links beyond the limit do not run, and keep the messages that wait for them', async () => {
  const [near, far] = await sitesOf(pair)
  const links = async (): Promise<string[]> => {
    const { body } = await near.api.get(`/federation-links/${near.vhost}`)
    return body
      .map((link: Record<string, string>) => {
        const isLimited = link['error']?.includes('links.max_per_vhost')
        return `${link['exchange']} ${link['upstream']} ${isLimited ? 'limited' : link['status']}`
      })
      .sort()
  }
  await federate(near, far)
  for (const name of ['federated.y', 'federated.z'])
    await near.channel.assertExchange(name, 'topic')
  await near.channel.bindQueue('q', 'federated.z', 'z')
  await far.bindingKeys('federated.z', ['z'])

  const [spare] = await sitesOf(pair)
  await near.set('federation-upstream', 'spare', { uri: spare.uri })
  await expect
    .poll(links)
    .toEqual([
      'federated.x hub running',
      'federated.x spare running',
      'federated.y hub running',
      'federated.y spare limited',
    ])
  const queues: { name: string }[] = (await far.api.get(`/queues/${far.vhost}`)).body
  const waiting = queues.find(({ name }) => name.includes('federated.z'))?.name ?? 'deleted'
  await expect.poll(async () => (await far.channel.checkQueue(waiting)).consumerCount).toBe(0)
  await far.publish('federated.z', 'z', ['kept'])
  expect(await far.length(waiting)).toBe(1)

  await near.channel.deleteExchange('federated.x')
  await expect
    .poll(links)
    .toEqual([
      'federated.y hub running',
      'federated.y spare running',
      'federated.z hub running',
      'federated.z spare limited',
    ])
  expect(await near.texts('q', 1)).toEqual(['kept'])
})

it('the search for upstreams by a costly pattern is given up', async () => {
  const [near, far] = await sitesOf(pair)
  await near.channel.assertExchange('x', 'topic')
  for (const name of numbered(3))
    await near.set('federation-upstream', name.padStart(250, 'a'), { uri: far.localUri })
  await near.setPolicy('^x$', {
    'federation-upstream-pattern': `${'(a?){1000}'.repeat(2)}${'a?'.repeat(900)}[cd]`,
  })
  await near.status('federation-links', {
    status: 'error',
    error: expect.stringContaining('takes too long'),
  })
  await near.setPolicy('^x$', { 'federation-upstream-pattern': 'a+1$' })
  await near.status('federation-links', { status: 'running' })
})
