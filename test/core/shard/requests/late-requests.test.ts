// What a connection sends about a queue or a vhost that has been deleted meanwhile.

import { expect, test, vi } from 'vitest'
import { SimNode } from '../../../support/sim-node.ts'
import type { SimDelivery } from '../../../support/sim-session.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

function connect() {
  const node = new SimNode({ shards: 1 })
  const connection = new SimConnection(node.startGateway().port, 'a 1')
  node.settle()
  const onAnswer = vi.fn()
  const declare = (): void => {
    const flags = { passive: false, durable: true, exclusive: false, autoDelete: true }
    const named = { connection: connection.slot, queue: 'q', arguments: [] }
    connection.request(0, { op: 'queueDeclare', ...named, ...flags }, onAnswer)
    node.settle()
  }
  return { node, connection, declare, onAnswer }
}

test('a declaration does not reach a new vhost of the same name', () => {
  const { node, declare, onAnswer } = connect()
  node.admin({ op: 'deleteVhost', name: '/' })
  node.provision()
  declare()
  expect(onAnswer.mock.lastCall?.[0].error?.text).toContain('vhost')
})

test('an acknowledgement takes no row of latencies for a deleted queue', () => {
  const { node, connection, declare } = connect()
  declare()
  const channel = new SimChannel(connection)
  const deliveries: SimDelivery[] = []
  channel.onDelivery = (delivery) => deliveries.push(delivery)
  const consumer = channel.consume('q', { noAck: false })
  channel.publish('', 'q', Buffer.from('x'))
  node.settle()
  channel.cancel(consumer)
  node.settle()
  channel.settle(deliveries[0] as SimDelivery)
  node.settle()
  expect(node.shard(0).state.latencies['rows'].size).toBe(0)
})
