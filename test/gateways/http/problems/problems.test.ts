// What counts as a problem, and what only looks like one.

import { expect, onTestFinished, test, vi } from 'vitest'
import { findUnfitNodes } from '../../../../gateways/http/problems/cluster-nodes.ts'
import type { Watch } from '../../../../gateways/http/problems/watch.ts'
import { Worst, worst } from '../../../../gateways/http/problems/worst.ts'
import { problemFor, seesProblem } from '../../../../gateways/http/routes/problems.ts'
import { Alarm, NodeWord } from '../../../../shared/bus/link.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { longField, textField } from '../../../../shared/message/value.ts'
import { ExchangeColumn, QueueColumn } from '../../../../shared/statistics/columns.ts'
import type { Topology } from '../../../../shared/topology/topology.ts'
import { WatchedNode } from './watched-node.ts'

const q = QueueColumn

/** A node with one queue, `orders`. */
function nodeWith(args: FieldTable = []): WatchedNode {
  const node = new WatchedNode()
  node.queue('orders', args)
  return node
}

test('nothing is wrong with a node that does nothing', async () => {
  const node = nodeWith()
  await node.pass(600)
  expect(await node.look()).toEqual([])
})

test('an alarm tells since when it is on', async () => {
  const node = nodeWith()
  await node.pass(10)
  node.nodeWords[NodeWord.alarms] = Alarm.disk
  await node.pass(60)
  const [problem, ...others] = await node.look()
  expect(others).toEqual([])
  expect(problem).toMatchObject({ code: 'disk_alarm', severity: 'critical' })
  node.nodeWords[NodeWord.alarms] = 0
  await node.pass(5)
  expect(await node.look()).toEqual([])
})

test('a gateway that does not answer is a problem, and hides no other', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const node = nodeWith()
  node.held = new Promise(() => {})
  node.nodeWords[NodeWord.alarms] = Alarm.disk
  const codes = node.codes()
  await vi.advanceTimersByTimeAsync(5000)
  expect(await codes).toEqual(['node_unresponsive', 'disk_alarm'])
})

test('problems are still looked for after the clock was set back', async () => {
  const node = nodeWith()
  await node.look()
  node.clockShift = -3_600_000
  node.nodeWords[NodeWord.alarms] = Alarm.disk
  await node.pass(5)
  expect(await node.codes()).toEqual(['disk_alarm'])
})

test('a queue that grows while nobody consumes is a problem', async () => {
  const node = nodeWith()
  await node.look()
  await node.pass(120, () => node.count('orders', q, { published: 100, ready: 100 }))
  const [problem] = await node.look()
  expect(problem).toMatchObject({
    code: 'queue_unconsumed',
    object: { type: 'queue', vhost: '/', name: 'orders' },
  })
  expect(problem?.text).toBe(
    "Queue 'orders' has no consumer, and 2,400 messages wait in it, 2,300 more since then.",
  )
})

test('a queue that is read only now and then is none, nor is one that messages wait in on purpose', async () => {
  const node = nodeWith()
  node.queue('retry', [
    ['x-message-ttl', longField(30_000)],
    ['x-dead-letter-exchange', textField('')],
  ])
  await node.look()
  let seconds = 0
  await node.pass(600, () => {
    seconds += 5
    for (const name of ['orders', 'retry']) node.count(name, q, { published: 100, ready: 100 })
    if (seconds % 30 === 0) node.count('orders', q, { got: 10, ready: -10 })
  })
  expect(await node.look()).toEqual([])
})

test('messages that nobody has ever taken are told of at the first look, if they are old', async () => {
  const waiting = { published: 5000, ready: 5000 }
  const node = nodeWith()
  node.queue('new')
  node.count('orders', q, { ...waiting, oldestArrival: node.now - 120_000 })
  node.count('new', q, { ...waiting, oldestArrival: node.now - 5000 })
  const [problem, ...others] = await node.look()
  expect(others).toEqual([])
  expect(problem).toMatchObject({ object: { name: 'orders' }, since: node.now - 120_000 })
})

test('consumers that hold what they can get and acknowledge nothing are a problem', async () => {
  const node = nodeWith()
  node.count('orders', q, { consumers: 2, delivered: 20, unacknowledged: 20, ready: 400 })
  await node.pass(290)
  expect(await node.look()).toEqual([])
  await node.pass(310)
  const [problem] = await node.look()
  expect(problem?.code).toBe('consumers_stuck')
  expect(problem?.text).toContain('no more than the 20 messages that they have')
})

test('consumers are not stuck whose work always takes as long, or that have all messages', async () => {
  const node = nodeWith()
  node.queue('videos')
  node.count('orders', q, { consumers: 1, delivered: 20, unacknowledged: 20 })
  node.count('videos', q, { consumers: 1, delivered: 1, unacknowledged: 1, ready: 50 })
  const finish = (): void => node.count('videos', q, { acknowledged: 1, delivered: 1, ready: -1 })
  await node.pass(280)
  finish()
  await node.pass(800)
  expect(await node.look()).toEqual([])
})

/** `orders` with a consumer that has had its ten messages for so long, and `ready` more that wait. */
function nodeWithFullConsumer(ready: number, idleMs = 0): WatchedNode {
  const node = nodeWith()
  const since = node.now - idleMs
  node.count('orders', q, { consumers: 1, delivered: 10, unacknowledged: 10, ready })
  node.troubles.set('orders', () => ({
    fullConsumer: { user: 'app', connection: 'a -> b', unacked: 10, idleMs: node.now - since },
  }))
  return node
}

test.each([
  ['fast', { published: 250, ready: 250 }, '1,000'],
  ['slowly', { published: 3, ready: 3 }, '12'],
  ['while other consumers work', { published: 250, ready: 50, delivered: 200 }, '200'],
])(
  'a consumer that holds its prefetch is named after 20 seconds if its queue grows %s',
  async (_, counts, waiting) => {
    const node = nodeWithFullConsumer(0)
    node.count('orders', q, { ready: 1 })
    await node.look()
    node.count('orders', q, { ready: -1 })
    await node.pass(15, () => node.count('orders', q, counts))
    expect(await node.look()).toEqual([])
    await node.pass(5, () => node.count('orders', q, counts))
    expect(await node.look()).toMatchObject([
      {
        code: 'consumers_stuck',
        text: `Client 'billing' of user 'app' holds 10 messages of queue 'orders' and has acknowledged none for 20 seconds, while ${waiting} messages wait.`,
        since: node.now - 20_000,
        remedy: {
          request: { method: 'DELETE', path: '/api/connections/a%20-%3E%20b?connected_at=7' },
        },
      },
    ])
  },
)

test('a consumer that got stuck before anybody asked is named in the first answer', async () => {
  const node = nodeWithFullConsumer(3000, 60_000)
  const first = node.codes()
  node.now += 1000
  node.count('orders', q, { ready: 50 })
  expect(await first).toEqual(['consumers_stuck'])
})

test('a slow worker is none while its queue does not grow', async () => {
  const node = nodeWithFullConsumer(500, 60_000)
  expect(await node.look()).toEqual([])
  await node.pass(200)
  node.count('orders', q, { ready: 2 })
  await node.pass(5)
  expect(await node.look()).toEqual([])
})

test('a slow worker is none that has got a batch of work', async () => {
  const node = nodeWithFullConsumer(1)
  await node.look()
  node.count('orders', q, { published: 500, ready: 500 })
  for (let seconds = 0; seconds < 60; seconds += 5) {
    await node.pass(5)
    expect(await node.look()).toEqual([])
  }
})

test('a stuck client is named to who may see it, and closed by who may do that', async () => {
  const node = nodeWithFullConsumer(10, 60_000)
  await node.pass(15, () => node.count('orders', q, { ready: 100 }))
  const [problem] = await node.look()
  const shownTo = (name: string, tag: string): boolean[] => {
    const shown = JSON.stringify(
      problemFor({} as Topology, { name, tags: [tag] }, problem as never),
    )
    return [/billing|a -> b|app/.test(shown), shown.includes('DELETE')]
  }
  expect(shownTo('ann', 'administrator')).toEqual([true, true])
  expect(shownTo('app', 'management')).toEqual([true, true])
  expect(shownTo('ann', 'monitoring')).toEqual([true, false])
  expect(shownTo('ann', 'management')).toEqual([false, false])
})

test('consumers that do not keep up are a problem, but a burst that they work off is none', async () => {
  const node = nodeWith()
  node.count('orders', q, { consumers: 1, ready: 1000 })
  await node.look()
  node.count('orders', q, { ready: 5000 })
  const catchUp = (): void => node.count('orders', q, { delivered: 10, ready: -10 })
  await node.pass(60, catchUp)
  expect(await node.look()).toEqual([])
  await node.pass(90, () => node.count('orders', q, { delivered: 10, ready: 100 }))
  expect(await node.look()).toMatchObject([{ code: 'queue_growing', object: { name: 'orders' } }])
  await node.pass(60, catchUp)
  expect(await node.look()).toEqual([])
})

test('a full queue is a problem while it refuses or drops', async () => {
  const node = nodeWith([
    ['x-max-length', longField(10)],
    ['x-overflow', textField('reject-publish')],
  ])
  node.queue('latest', [['x-max-length', longField(1)]])
  node.queue('log', [['x-max-length', longField(1000)]])
  await node.look()
  for (const name of ['orders', 'latest', 'log']) node.count(name, q, { overflowed: 3 })
  await node.pass(5)
  const found = await node.look()
  expect(found.map(({ code, text }) => [code, text])).toEqual([
    ['queue_refusing', "Queue 'orders' is full, and has refused 3 new messages just now."],
    ['queue_dropping', "Queue 'log' is full, and has dropped 3 old messages just now."],
  ])
  await node.pass(70)
  expect(await node.look()).toEqual([])
})

test('a queue does not inherit what a deleted queue has dropped', async () => {
  const node = nodeWith([['x-max-length', longField(10)]])
  node.count('orders', q, { overflowed: 3 })
  await node.look()
  node.closeCounters('orders')
  node.queue('log', [['x-max-length', longField(1000)]])
  await node.pass(15)
  expect(await node.look()).toEqual([])
  node.count('log', q, { overflowed: 2 })
  await node.pass(5)
  expect(await node.look()).toMatchObject([
    { text: "Queue 'log' is full, and has dropped 2 old messages just now." },
  ])
})

test('messages wait in a paused queue, and one request resumes it', async () => {
  const node = nodeWith()
  node.queue('a b/c')
  for (const name of ['orders', 'a b/c']) node.pause(name)
  node.count('a b/c', q, { ready: 1 })
  const found = await node.look()
  expect(found).toHaveLength(1)
  expect(found[0]?.text).toBe("Queue 'a b/c' is paused, and 1 message waits in it.")
  expect(found[0]?.remedy.request).toEqual({
    method: 'PUT',
    path: '/api/queues/%2F/a%20b%2Fc/resume',
    label: 'Resume the queue',
  })
})

test('messages without a queue are a problem, unless their exchange is for whoever listens', async () => {
  const node = nodeWith()
  node.exchange('jobs', 'direct')
  node.exchange('news', 'fanout')
  await node.look()
  for (const name of ['jobs', 'news']) node.countExchange(name, ExchangeColumn, { dropped: 2 })
  await node.pass(5)
  const found = await node.look()
  expect(found.map(({ object, severity }) => [object.name, severity])).toEqual([
    ['jobs', 'warning'],
    ['news', 'info'],
  ])
})

test('a circle of dead letters is a problem until a quarter of an hour after its last round', async () => {
  const node = nodeWith()
  const circle = { rejections: 57, way: ['retry'], at: node.now - 60_000 }
  node.troubles.set('orders', () => ({ circle }))
  node.count('orders', q, { deadLettered: 57 })
  expect(await node.look()).toMatchObject([
    {
      code: 'dead_letter_circle',
      text: "Queue 'orders' gets its own dead letters back by way of 'retry': consumers have rejected one of them 57 times, last 60 seconds ago.",
    },
  ])
  await node.pass(850, () => node.count('orders', q, { deadLettered: 100 }))
  expect(await node.look()).toEqual([])
})

test('a publisher is held back if it is whenever somebody looks', async () => {
  const node = nodeWith()
  const held = { name: 'a -> b', user: 'app', vhost: '/', heldBy: 'rate' }
  node.held = [held]
  await node.pass(5)
  node.held = []
  await node.pass(5)
  node.held = [held]
  await node.pass(10)
  expect(await node.look()).toEqual([])
  await node.pass(5)
  expect(await node.codes()).toEqual(['publisher_limited'])
  const found = await node.look()
  const sees = (name: string, tag: string): boolean =>
    found.some(({ object }) =>
      seesProblem(
        {} as Topology,
        { name, tags: [tag], grant: { kind: 'backend', vhosts: ['/'] } },
        object,
      ),
    )
  expect([sees('app', 'management'), sees('bob', 'monitoring'), sees('bob', 'management')]).toEqual(
    [true, true, false],
  )
})

test('a tenant is not told of a static shovel', () => {
  const sees = (tag: string) =>
    seesProblem({} as Topology, { name: 'ann', tags: [tag] }, { type: 'link', name: 'payroll' })
  expect(['policymaker', 'monitoring'].map(sees)).toEqual([false, true])
})

test('a tenant is told that a node could not take over, but not why', () => {
  const members = [{ name: 'b', role: 'follower', problem: '/srv/data is full' }]
  const found = findUnfitNodes({ api: { host: { members } }, now: 0 } as unknown as Watch)
  const shownTo = (tag: string): string =>
    JSON.stringify(
      found.map((each) => problemFor({} as Topology, { name: 'ann', tags: [tag] }, each)),
    )
  expect(shownTo('monitoring')).toContain('/srv/data')
  expect(shownTo('management')).toContain('Node b could not take over.')
  expect(shownTo('management')).not.toContain('/srv/data')
})

test.each([
  [1, 101],
  [30, 1000],
])('%i vhosts with many problems do not hide that of another, among %i', (vhosts, total) => {
  const many = Array.from({ length: vhosts * 500 }, (_, i) => ({
    vhost: `v${i % vhosts}`,
    size: i + 1,
  }))
  const small = { vhost: 'small', size: 0 }
  const found = worst(
    [...many, small],
    ({ size }) => size,
    ({ vhost }) => vhost,
  )
  expect([found.length, found[0], found.at(-1)]).toEqual([total, many.at(-1), small])
})

test('a tenant with many problems wants only worse ones, and the others want all', () => {
  const found = new Worst<number>(
    (size) => size,
    () => 'busy',
  )
  for (let size = 1; size <= 200; size++) found.add(size)
  expect([found.wants('busy', 101), found.wants('busy', 102), found.wants('calm', 0)]).toEqual([
    false,
    true,
    true,
  ])
})
