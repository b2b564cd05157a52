// Five nodes, of which two holders of a shard group fail while the cluster and its registry keep their majorities.

import type { ConfirmChannel } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { placeQueue, registryGroup } from '../../shared/placement.ts'
import { isNightly } from '../support/nightly.ts'
import { eventually, within } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { openChannel } from './open-channel.ts'
import { visits } from './visits.ts'

/** Each group has one shard. */
const size = 5
const balanced = { arguments: { 'x-queue-leader-locator': 'balanced' } }

function nameOn(group: number, prefix: string): string {
  for (let number = 0; ; number++)
    if (placeQueue('/', `${prefix}-${number}`, size) === group) return `${prefix}-${number}`
}

/** Resolves to whether the message is confirmed. */
function publish(channel: ConfirmChannel, exchange: string, key: string): Promise<boolean> {
  return new Promise((resolve) =>
    channel.publish(exchange, key, Buffer.from(key), { persistent: true }, (error) =>
      resolve(!error),
    ),
  )
}

async function stateOf(node: TestNode, queue: string): Promise<unknown> {
  const answer = await node.api(`/queues/%2F/${queue}`).catch(() => undefined)
  return answer?.ok && ((await answer.json()) as { state: string }).state
}

/** The names of the clients give the absent group, unless they are those of streams, which can be nowhere else. */
async function visitAll(node: TestNode, group: number, round: string): Promise<void> {
  for (const [kind, visit] of Object.entries(visits)) {
    const name = nameOn(kind.includes('stream') ? registryGroup : group, `${kind}-${round}`)
    const [life, body] = [lifeOfTest(), Buffer.from(name)]
    const { promise: echo, resolve } = Promise.withResolvers<void>()
    const take = (got: unknown): void => void (`${got}` === name && resolve())
    await within(kind, visit({ node, life, name, body, take, echo }))
    life.abort()
  }
}

test.skipIf(!isNightly).each(['killed', 'frozen'])(
  'if two holders of a group are %s, only its queues are down until they are back',
  async (fault) => {
    const cluster = new TestCluster()
    showLogsOnFailure(cluster, 80)
    onTestFinished(() => cluster.remove())
    await cluster.plan({ size, settings: [`shards=${size}`, 'cluster.failure_timeout=5s'] })
    await cluster.start()
    const held = await cluster.holders()
    const holdersOf = (group: number) =>
      cluster.nodes.filter((node) => held.get(node)?.includes(group))
    const others = cluster.nodes.filter((node) => !holdersOf(registryGroup).includes(node))
    const groups = Array.from({ length: size }, (_, group) => group)
    const group = groups.find((each) =>
      others.every((node) => holdersOf(each).includes(node)),
    ) as number
    const [last] = holdersOf(group).filter((node) => !others.includes(node)) as [TestNode]
    const [entrance] = holdersOf(registryGroup).filter((node) => node !== last) as [TestNode]

    const [down, deleted, up] = [
      nameOn(group, 'down'),
      nameOn(group, 'deleted'),
      nameOn(registryGroup, 'up'),
    ]
    const channel = await openChannel(entrance)
    for (const queue of [down, deleted, up]) {
      await channel.assertQueue(queue, balanced)
      expect(await publish(channel, '', queue)).toBe(true)
    }
    const dying = { ...balanced, messageTtl: 0, deadLetterExchange: '', deadLetterRoutingKey: down }
    const { queue: source } = await channel.assertQueue(nameOn(registryGroup, 'source'), dying)

    if (fault === 'killed') await Promise.all(others.map((node) => node.killMachine()))
    else for (const node of others) node.signal('SIGSTOP')
    await cluster.until('the group is absent', () =>
      entrance.output.includes(`shard group ${group} has no leader`),
    )
    expect(await publish(channel, '', down)).toBe(false)
    // The channel has published through the absent shard so far.
    expect(await publish(channel, '', up)).toBe(true)
    expect(await publish(channel, '', source)).toBe(true)
    await channel.bindQueue(down, 'amq.direct', 'new')
    await channel.deleteQueue(deleted)
    await expect(channel.get(down)).rejects.toThrow(/is down: its shard group has no leader/)
    await visitAll(entrance, group, 'first')
    expect([await stateOf(entrance, down), await stateOf(entrance, up)]).toEqual([
      'down',
      'running',
    ])
    for (const path of [
      'overview',
      'queues',
      'exchanges',
      'consumers',
      'channels',
      'nodes',
      'problems',
    ])
      expect((await entrance.api(`/${path}`)).status, path).toBe(200)
    expect((await fetch(`http://${entrance.host}:${entrance.ports.metrics}/metrics`)).ok).toBe(true)
    for (const [queue, isOk] of [
      [up, true],
      [down, false],
    ] as const) {
      const message = {
        properties: {},
        routing_key: queue,
        payload: 'x',
        payload_encoding: 'string',
      }
      const answer = await entrance.api('/exchanges/%2F/amq.default/publish', 'POST', message)
      expect(answer.ok, await answer.text()).toBe(isOk)
    }

    if (fault === 'killed') {
      // Without this node there is no majority, so the registry gets a new leader too.
      expect(await last.end('SIGTERM')).toBe(0)
      await cluster.until('the others pause', () => entrance.output.includes('is paused'))
      last.start()
      await cluster.until('the node serves', () => last.output.split('startup complete').length > 2)
      await visitAll(last, group, 'second')
    }

    for (const node of others) {
      if (fault === 'killed') node.start()
      else node.signal('SIGCONT')
    }
    await cluster.healthy()
    const again = await openChannel(entrance)
    await eventually('the queue takes messages', () => publish(again, 'amq.direct', 'new'))
    const bodies = new Set<string>()
    await again.consume(down, (message) => bodies.add(`${message?.content}`), { noAck: true })
    await eventually('all that was confirmed has come', () =>
      [down, source, 'new'].every((body) => bodies.has(body)),
    )
    expect((await again.assertQueue(deleted, balanced)).messageCount).toBe(0)
    expect(cluster.logs().filter((line) => /internal_error| crashed/.test(line))).toEqual([])
  },
  4 * CLUSTER_PATIENCE_MS,
)
