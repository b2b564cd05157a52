// A node of a cluster repeats unanswered requests to each new leader, so none may stay without an answer.

import { expect, test, vi } from 'vitest'
import { SimNode } from '../../../support/sim-node.ts'
import { SimConnection } from '../../../support/sim-session.ts'

const connection = 7
const group = { name: '', singleActive: false, superStream: '' }

test.each([
  { op: 'streamSubscribe', connection, subscription: 1, stream: 's', ...group },
  { op: 'streamStats', connection, stream: 's' },
  { op: 'describeStreams', connection, streams: ['s'] },
  { op: 'superStream', connection, name: 's', routingKey: undefined },
] as const)('$op is refused for a connection that the shard does not know', (op) => {
  const node = new SimNode({ shards: 1 })
  const answers: object[] = []
  node
    .startGateway()
    .port.request(0, op, { onReply: (answer: object) => void answers.push(answer) })
  node.settle()
  expect(answers).toMatchObject([{ error: { reason: 'ended' } }])
})

test('a change of permissions does not go through all subscriptions for each connection', () => {
  const count = 100
  const node = new SimNode({ shards: 1 })
  const { port } = node.startGateway()
  const readers = Array.from({ length: count }, (_, i) => new SimConnection(port, `${i}`))
  const flags = { passive: false, durable: true, exclusive: false, autoDelete: false }
  const args = [['x-queue-type', { type: 'S', value: 'stream' }]] as const
  let cancelled = 0
  const events = { onDeliver: (): void => {}, onCancelled: (): void => void cancelled++ }
  for (const reader of readers) {
    const connection = reader.slot
    reader.request(0, { op: 'queueDeclare', connection, queue: 's', ...flags, arguments: args })
    node.settle()
    const subscription = port.consumers.add(events)
    reader.request(0, { op: 'streamSubscribe', connection, subscription, stream: 's', ...group })
  }
  node.settle()
  for (const each of node.shard(0).state.openCounts.userConnections.list('guest'))
    Object.assign(each, { protocol: 'stream' })
  const walks = vi.spyOn(Map.prototype, 'values')
  node.admin({
    op: 'setPermissions',
    user: 'guest',
    vhost: '/',
    configure: '',
    write: '',
    read: '',
  })
  node.settle()
  const { length } = walks.mock.calls
  walks.mockRestore()
  expect(cancelled).toBe(count)
  expect(length).toBeLessThan(count)
})
