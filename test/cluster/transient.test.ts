// What a client publishes without `persistent` is as safe in a cluster as all else that it confirms.

import type { Options } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { consume } from '../support/clients.ts'
import { runWarren } from '../support/run-warren.ts'
import { hasNatsServer } from '../support/tools.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { openChannel } from './open-channel.ts'

const backlog = Array.from({ length: 2000 }, (_, index) => `${index} `.padEnd(200, '.'))
const inMemory = { 'x-message-deduplication': true, 'x-cache-persistence': 'memory' }
const withId = { headers: { 'x-deduplication-header': 'id' } }

/** Leaves transient messages in each kind of place. The returned function checks that all are there. */
async function fill(node: TestNode, round: string) {
  let channel = await openChannel(node)
  const named = (name: string) => `${round}-${name}`
  const declare = (name: string, options?: Options.AssertQueue) =>
    channel.assertQueue(named(name), options)
  const send = (name: string, body: string, options?: Options.Publish) =>
    channel.sendToQueue(named(name), Buffer.from(body), options)
  const declareFanout = async (name: string, args: object) => {
    await channel.assertExchange(named(name), 'fanout', { arguments: args })
    await declare(name)
    await channel.bindQueue(named(name), named(name), '')
  }
  await declare('paged')
  for (const body of backlog) send('paged', body)
  await declare('ranked', { maxPriority: 5 })
  for (const priority of [1, 5, 3]) send('ranked', `${priority}`, { priority })
  await declare('dead')
  await declare('dying', { deadLetterExchange: '', deadLetterRoutingKey: named('dead') })
  send('dying', 'expired', { expiration: 0 })
  const policy = `/policies/%2F/${named('delayed')}`
  await node.api(policy, 'PUT', {
    pattern: named('delayed'),
    'apply-to': 'exchanges',
    definition: { 'delayed-message': true },
  })
  await declareFanout('delayed', {})
  channel.publish(named('delayed'), '', Buffer.from('late'), { headers: { 'x-delay': 3_600_000 } })
  await declare('unique', { arguments: inMemory })
  await declareFanout('filtered', inMemory)
  const sendWithId = async (body: string) => {
    send('unique', body, withId)
    channel.publish(named('filtered'), '', Buffer.from(body), withId)
    await channel.waitForConfirms()
  }
  await sendWithId('first')
  await expect.poll(async () => (await channel.checkQueue(named('dead'))).messageCount).toBe(1)
  // An exchange stores an id after its message, and a dead letter leaves its queue after it has arrived.
  await sendWithId('second')
  return async () => {
    channel = await openChannel(node)
    expect((await channel.checkQueue(named('delayed'))).messageCount).toBe(0)
    // That ends the delay.
    await node.api(policy, 'DELETE')
    await expect.poll(async () => (await channel.checkQueue(named('delayed'))).messageCount).toBe(1)
    await sendWithId('third')
    const expected = {
      paged: backlog,
      ranked: ['5', '3', '1'],
      dead: ['expired'],
      unique: ['first'],
      filtered: ['first'],
    }
    for (const [name, bodies] of Object.entries(expected)) {
      expect((await channel.checkQueue(named(name))).messageCount, name).toBe(bodies.length)
      const inbox = await consume(channel, named(name), { noAck: true })
      expect(await inbox.bodies(bodies.length)).toEqual(bodies)
      expect(inbox.messages.map(({ properties }) => properties.deliveryMode)).not.toContain(2)
    }
  }
}

test.runIf(hasNatsServer())(
  'confirmed transient messages outlive each way in which the leader changes, and a restart of all nodes',
  async () => {
    const cluster = new TestCluster()
    showLogsOnFailure(cluster)
    onTestFinished(() => cluster.remove())
    await cluster.plan({
      settings: ['shards=2', 'queue_memory_budget=64KiB'],
    })
    await cluster.start()
    // A command is refused at a moment when the other nodes lag.
    const command = ({ ports }: TestNode, ...words: string[]) =>
      cluster.until(
        `${words[0]} is accepted`,
        async () => (await runWarren(['cluster', ...words, '--port', `${ports.http}`])).code === 0,
      )
    const restart = (signal: NodeJS.Signals) => async (leader: TestNode) => {
      await leader.end(signal)
      await cluster.healthy(cluster.nodes.filter((node) => node !== leader))
      leader.start()
    }
    const changes: Record<string, (leader: TestNode, follower: TestNode) => Promise<unknown>> = {
      stop: restart('SIGTERM'),
      kill: restart('SIGKILL'),
      drain: async (leader, follower) => {
        await command(follower, 'drain', leader.name)
        await cluster.healthy(cluster.nodes.filter((node) => node !== leader))
        await command(follower, 'revive', leader.name)
      },
      rebalance: async (_, follower) => {
        await command(follower, 'rebalance', follower.name)
        await cluster.until('it leads', async () => (await cluster.healthy())[0] === follower)
      },
      all: async () => {
        await Promise.all(cluster.nodes.map((node) => node.end('SIGTERM')))
        await cluster.start()
      },
    }
    for (const [name, change] of Object.entries(changes)) {
      const [leader, follower] = await cluster.healthy()
      const check = await fill(follower, name)
      await change(leader, follower)
      await cluster.healthy()
      await check()
    }
  },
)
