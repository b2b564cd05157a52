// The shards of a new leader wait for the gateways of all nodes, and then delete what belongs to none of them.

import { expect, test, vi } from 'vitest'
import type { SimGateway } from '../../../support/sim-node.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

const waitMs = 1500

/** Two shards that expect two gateways, with the queues that the connections `alive` and `dead` have left. */
function newLeader() {
  const node = new SimNode({ shards: 2, takeover: { gateways: 2, waitMs } })
  const earlier = node.startGateway()
  for (const owner of ['alive', 'dead']) {
    const connection = new SimConnection(earlier.port, owner)
    for (const kind of ['exclusive', 'autoDelete', 'plain']) {
      connection.request(0, {
        op: 'queueDeclare',
        connection: connection.slot,
        queue: `${owner} ${kind}`,
        passive: false,
        durable: false,
        exclusive: kind === 'exclusive',
        autoDelete: kind === 'autoDelete',
        arguments: [],
      })
    }
    node.settle()
    new SimChannel(connection).consume(`${owner} autoDelete`, { resumable: true })
  }
  node.settle()
  const lose = ({ links }: SimGateway, isMoving: boolean): void => {
    for (const [shard, { id }] of links.entries()) node.shard(shard).loseGateway(id, isMoving)
    node.settle()
  }
  lose(earlier, true)
  // Only the leader before has counted them.
  for (const shard of [0, 1]) node.shard(shard).requests.takeover.movedConsumers.clear()
  const queues = (): string[] => [
    ...(node.shard(0).state.topology.vhosts.get('/')?.queues.keys() ?? []),
  ]
  /** Returns whether the gateway may go on. */
  const restore = ({ port }: SimGateway, isNew = false): (() => boolean) => {
    let isAnswered = false
    port.requestAll({ op: 'restored', isNew }, () => {
      isAnswered = true
    })
    node.settle()
    return () => isAnswered
  }
  /** Returns the refusal, if there is one. */
  const resume = ({ port }: SimGateway, owner: string, queue: string): string | undefined => {
    const connection = port.connections.add({ onClosed: () => {} })
    const login = { connection, owner, user: 'guest', vhost: '/', window: 1 }
    const refusals: (string | undefined)[] = []
    const op = { op: 'openConnection', ...login, exclusiveQueues: [queue] } as const
    port.request(0, op, { onReply: ({ error }) => refusals.push(error?.text) })
    node.settle()
    expect(refusals).toHaveLength(1)
    return refusals[0]
  }
  return { node, lose, queues, restore, resume }
}

test('the gateways go on together, when the queues of dead connections are gone', () => {
  const { node, queues, restore } = newLeader()
  const [one, fresh, two] = [node.startGateway(), node.startGateway(), node.startGateway()]
  new SimChannel(new SimConnection(two.port, 'alive')).consume('alive autoDelete')
  node.settle()
  const early = [restore(one), restore(fresh, true)]
  expect([early.map((goesOn) => goesOn()), queues().length]).toEqual([[false, false], 6])
  expect([restore(two), ...early].map((goesOn) => goesOn())).toEqual([true, true, true])
  expect(queues()).toEqual(['alive exclusive', 'alive autoDelete', 'alive plain', 'dead plain'])
})

test('a gateway that is late holds up the others only for a while, and loses its exclusive queues', () => {
  const { node, queues, restore, resume } = newLeader()
  const goesOn = restore(node.startGateway())
  node.pass(waitMs - 100)
  expect(goesOn()).toBe(false)
  node.pass(200)
  expect([goesOn(), queues()]).toEqual([true, ['alive plain', 'dead plain']])
  const late = node.startGateway()
  expect(resume(late, 'alive', 'alive exclusive')).toMatch(/'alive exclusive' is gone/)
  expect(restore(late)()).toBe(true)
})

test('a slow gateway is waited for while its connections come, and those keep their queues', () => {
  const { node, queues, restore, resume } = newLeader()
  const goesOn = restore(node.startGateway())
  const slow = node.startGateway()
  for (const owner of ['alive', 'dead']) {
    expect(resume(slow, owner, `${owner} exclusive`)).toBeUndefined()
    node.pass(waitMs + 100)
    expect(goesOn()).toBe(false)
  }
  node.pass(waitMs + 100)
  expect(goesOn()).toBe(true)
  expect(queues()).toEqual(expect.arrayContaining(['alive exclusive', 'dead exclusive']))
})

test('a connection goes on only with exclusive queues that are still its own', () => {
  const { node, resume } = newLeader()
  const gateway = node.startGateway()
  expect(resume(gateway, 'alive', 'deleted')).toMatch(/is gone/)
  expect(resume(gateway, 'alive', 'dead exclusive')).toMatch(/is gone/)
  expect(resume(gateway, 'alive', 'alive exclusive')).toBeUndefined()
})

test('a client id is kept for the connection that had it', () => {
  const { node, restore } = newLeader()
  const [one, two] = [node.startGateway(), node.startGateway()]
  const answers: string[] = []
  for (const [{ port }, resumed] of [
    [one, false],
    [two, true],
  ] as const) {
    const connection = new SimConnection(port, `${resumed}`)
    const op = {
      op: 'takeClientId',
      connection: connection.slot,
      name: 'id',
      ifFree: true,
    } as const
    connection.request(0, { ...op, resumed }, (answer) =>
      answers.push(`${resumed ? 'old' : 'new'} ${answer.error ?? answer.taken}`),
    )
    node.settle()
  }
  for (const gateway of [one, two]) restore(gateway)
  expect(answers).toEqual(['old true', 'new false'])
})

test('a gateway whose link breaks loses its queues, unless it moves to the next leader', () => {
  const { node, lose, queues } = newLeader()
  const gateway = node.startGateway()
  new SimConnection(gateway.port, 'alive')
  node.settle()
  expect(queues()).toContain('alive exclusive')
  lose(gateway, false)
  expect(queues()).not.toContain('alive exclusive')
})

test('the consumer of a user from a backend is back in time to keep an auto-delete queue', () => {
  const { node, queues, restore } = newLeader()
  const gateway = node.startGateway()
  const connection = new SimConnection(gateway.port, 'consumer')
  node.settle()
  for (const { state } of [node.shard(0), node.shard(1)]) {
    for (const each of state.ends.flatMap(({ connections }) => connections))
      if (each !== undefined) state.setGrant(each, { kind: 'backend', vhosts: ['/'] })
  }
  const resumed = { noAck: false, resumed: {} }
  const consumer = new SimChannel(connection).consume('dead autoDelete', resumed)
  for (const each of [gateway, node.startGateway()]) restore(each)
  expect(queues()).toContain('dead autoDelete')
  expect(consumer.ready).toBe(true)
})

test('an exclusive queue of a dead connection goes although its shard still counts a consumer', () => {
  const { node, queues, restore } = newLeader()
  const record = node.shard(0).state.topology.vhosts.get('/')?.queues.get('dead exclusive')
  const queue = node.shard(record?.shard ?? 0).state.queues.get(record?.id ?? 0)
  Object.defineProperty(queue?.consumers, 'all', {
    value: Object.defineProperty(new Set(), 'size', { value: 1 }),
  })
  for (const each of [node.startGateway(), node.startGateway()]) restore(each)
  expect(queues()).not.toContain('dead exclusive')
})

test.each([true, false])(
  'only a journal hears that an exclusive queue has expired (%s)',
  (resumable) => {
    const node = new SimNode({ shards: 2 })
    const { port } = node.startGateway()
    const connection = port.connections.add({ onClosed: () => {} })
    const login = { connection, owner: 'o', user: 'guest', vhost: '/', window: 1, resumable }
    const flags = { passive: false, durable: false, exclusive: true, autoDelete: false }
    port.notify(0, { op: 'openConnection', ...login })
    port.notify(0, {
      op: 'queueDeclare',
      connection,
      queue: 'q',
      ...flags,
      arguments: [['x-expires', { type: 'I', value: 100 }]],
    })
    node.settle()
    const told = vi.spyOn(node.shard(0).state, 'event')
    const { queuesByOwner } = node.shard(0).state.topology
    expect(queuesByOwner.size).toBe(1)
    node.pass(1000)
    expect(queuesByOwner.size).toBe(0)
    expect(told.mock.calls.map(([, event]) => event)).toEqual(
      resumable ? [{ event: 'exclusiveQueueDeleted', connection, queue: 'q' }] : [],
    )
  },
)

test('an auto-delete queue is not unused while a consumer is on its way to the next leader', () => {
  const { node, lose, queues, restore } = newLeader()
  const [moving, staying] = [node.startGateway(), node.startGateway()]
  for (const [i, { port }] of [moving, staying].entries()) {
    const connection = new SimConnection(port, `consumer ${i}`)
    node.settle()
    new SimChannel(connection).consume('dead autoDelete')
    node.settle()
  }
  for (const each of [moving, staying]) restore(each)
  lose(moving, true)
  lose(staying, false)
  expect(queues()).toContain('dead autoDelete')
})
