// Policies and limits, set by an operator while clients are connected.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients, channelError, connectionError, getOne } from '../support/clients.ts'
import { profilesToRun } from '../support/profiles.ts'

// amqplib does not tell the text; test/core/model/topology/policies.test.ts has it.
const refused = 'ConnectionClose'

describe.each(profilesToRun([1, 3]))('policies and limits [%i shards]', (shards) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'warren-policies-'))
  let broker: Broker
  let clients: Clients

  async function start(): Promise<void> {
    const settings = [`shards=${shards}`, 'policy_steps_per_name=100']
    broker = await startWarren({ settings, admin: true, dataDir })
    clients = new Clients(broker)
  }

  beforeAll(start)

  afterAll(async () => {
    await clients.tidy()
    await clients.close()
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  })

  test('the delivery limit of a quorum queue follows its policy', async () => {
    const channel = await clients.confirmChannel()
    const { queue } = await channel.assertQueue('tried', {
      arguments: { 'x-queue-type': 'quorum' },
    })
    const deliveries = async (): Promise<number> => {
      channel.sendToQueue(queue, Buffer.from('poison'))
      await channel.waitForConfirms()
      for (let count = 0; ; count++) {
        const got = await getOne(channel, queue)
        if (got === undefined) return count
        channel.reject(got, count < 24)
      }
    }
    const policy = { vhost: '/', name: 'limit' }
    const found: number[] = []
    for (const limit of [1, 3, -1]) {
      await broker.must({
        op: 'setPolicy',
        ...policy,
        pattern: '^tried$',
        definition: { 'delivery-limit': limit },
      })
      found.push(await deliveries())
    }
    await broker.must({ op: 'clearPolicy', ...policy })
    expect([...found, await deliveries()]).toEqual([2, 4, 25, 21])
    await channel.deleteQueue(queue)
  })

  test('a policy with an empty pattern applies to every queue', async () => {
    const channel = await clients.confirmChannel()
    await channel.assertQueue('any name')
    const policy = { vhost: '/', name: 'all' }
    await broker.must({ op: 'setPolicy', ...policy, pattern: '', definition: { 'max-length': 1 } })
    for (const text of ['old', 'new']) channel.sendToQueue('any name', Buffer.from(text))
    await channel.waitForConfirms()
    expect((await channel.deleteQueue('any name')).messageCount).toBe(1)
    await broker.must({ op: 'clearPolicy', ...policy })
  })

  test('a pattern that would take too long for the names of the vhost is refused', async () => {
    const channel = await clients.channel()
    const names = Array.from({ length: 5 }, (_, i) => `${'a'.repeat(250)}${i}`)
    for (const name of names) await channel.assertExchange(name, 'direct', { durable: false })
    const costly = { pattern: '(?:[ab]?){100}a[ab]{40}[cd]', definition: { 'max-length': 1 } }
    const { error } = await broker.admin({ op: 'setPolicy', vhost: '/', name: 'costly', ...costly })
    expect(error?.text).toContain('policy_steps_per_name')
    for (const name of names) await channel.deleteExchange(name)
  })

  test('an alternate exchange by policy takes effect at once, and goes at once', async () => {
    const channel = await clients.confirmChannel()
    await channel.assertExchange('x', 'direct')
    await channel.assertQueue('unroutable')
    await channel.bindQueue('unroutable', 'amq.fanout', '')
    const publish = async (text: string): Promise<void> => {
      channel.publish('x', 'nowhere', Buffer.from(text))
      await channel.waitForConfirms()
    }
    await publish('before')
    const definition = { 'alternate-exchange': 'amq.fanout' }
    const policy = { vhost: '/', name: 'ae', pattern: '^x$', definition }
    await broker.must({ op: 'setPolicy', ...policy, applyTo: 'exchanges' })
    await publish('with')
    await broker.must({ op: 'clearPolicy', vhost: '/', name: 'ae' })
    await publish('after')
    expect((await getOne(channel, 'unroutable'))?.content.toString()).toBe('with')
    expect(await channel.get('unroutable')).toBe(false)
  })

  test('queues get other settings at once, on the shard that owns them', async () => {
    const channel = await clients.channel()
    for (const queue of ['p1', 'p2', 'p3', 'p4']) await channel.assertQueue(queue)
    const policy = { vhost: '/', name: 'length', pattern: '^p', definition: { 'max-length': 7 } }
    await broker.must({ op: 'setPolicy', ...policy })
    for (const queue of ['p1', 'p2', 'p3', 'p4']) {
      const { settings } = await broker.must({ op: 'queueStatus', vhost: '/', queue })
      expect(settings).toMatchObject({ lengthMax: 7 })
    }
  })

  test('a policy and limits survive kill -9', async () => {
    await broker.must({ op: 'setVhostLimits', vhost: '/', limits: { 'max-queues': 100 } })
    await broker.must({
      op: 'setPolicy',
      vhost: '/',
      name: 'kept',
      pattern: '^kept$',
      priority: 9,
      definition: { 'message-ttl': 60_000 },
    })
    await clients.tidy()
    broker.process?.kill('SIGKILL')
    await broker.process?.exited
    await start()
    const { items } = await broker.must({ op: 'listPolicies' })
    expect(items).toContainEqual({
      vhost: '/',
      name: 'kept',
      pattern: '^kept$',
      'apply-to': 'all',
      definition: { 'message-ttl': 60_000 },
      priority: 9,
    })
    const channel = await clients.channel()
    await channel.assertQueue('kept')
    const status = await broker.must({ op: 'queueStatus', vhost: '/', queue: 'kept' })
    expect(status['settings']).toMatchObject({ messageTtlMs: 60_000 })
    const limits = await broker.must({ op: 'listVhostLimits' })
    expect(limits['items']).toEqual([{ vhost: '/', value: { 'max-queues': 100 } }])
  })

  test('a vhost with its limit of queues refuses one more', async () => {
    await broker.must({ op: 'addVhost', name: 'small' })
    await broker.must({ op: 'setVhostLimits', vhost: 'small', limits: { 'max-queues': 1 } })
    const all = { configure: '.*', write: '.*', read: '.*' }
    await broker.must({ op: 'setPermissions', user: 'guest', vhost: 'small', ...all })
    const connection = await clients.connect({ vhost: 'small' })
    const channel = await clients.channel(connection)
    await channel.assertQueue('one')
    expect(await channelError(channel, () => channel.assertQueue('two'))).toMatchObject({
      code: 406,
      text: "PRECONDITION_FAILED - cannot declare queue 'two': queue limit in vhost 'small' (1) is reached",
    })
  })

  test('connections and channels of a user are limited', async () => {
    const all = { configure: '.*', write: '.*', read: '.*' }
    await broker.must({ op: 'addUser', name: 'few', password: 'few', tags: [] })
    await broker.must({ op: 'setPermissions', user: 'few', vhost: '/', ...all })
    const limits = { 'max-connections': 1, 'max-channels': 1 }
    await broker.must({ op: 'setUserLimits', user: 'few', limits })
    const connection = await clients.connect({ user: 'few', password: 'few' })
    await expect(clients.connect({ user: 'few', password: 'few' })).rejects.toThrow(refused)
    const first = await connection.createChannel()
    await first.close()
    await connection.createChannel()
    const error = await connectionError(connection, () => {
      connection.createChannel().catch(() => undefined)
    })
    expect(error).toMatchObject({
      code: 530,
      text: "NOT_ALLOWED - number of channels opened for user 'few' has reached the maximum allowed user limit of (1)",
    })
    await broker.must({ op: 'setUserLimits', user: 'few', limits: { 'max-connections': 0 } })
    await expect(clients.connect({ user: 'few', password: 'few' })).rejects.toThrow(refused)
  })

  test('a vhost with its limit of connections refuses one more, and takes it when one has gone', async () => {
    await broker.must({ op: 'setVhostLimits', vhost: 'small', limits: { 'max-connections': 1 } })
    await clients.tidy()
    const only = await clients.connect({ vhost: 'small' })
    await expect(clients.connect({ vhost: 'small' })).rejects.toThrow(refused)
    await only.close()
    await clients.connect({ vhost: 'small' })
  })
})
