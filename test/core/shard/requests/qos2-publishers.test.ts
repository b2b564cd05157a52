// A shard learns that messages of QoS 2 were lost with the link to another leader.

import { expect, test } from 'vitest'
import { closeQos2Publishers } from '../../../../core/shard/requests/connection-requests.ts'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

test('only a channel that waits for such a message fails, and nothing more of it is routed', () => {
  const node = new SimNode({ shards: 2 })
  const { port } = node.startGateway()
  const connection = new SimConnection(port, 'device')
  const kind = { passive: false, durable: true, exclusive: false, autoDelete: false, arguments: [] }
  connection.request(0, { op: 'queueDeclare', connection: connection.slot, queue: 'q', ...kind })
  node.settle()
  const ingress = 1 - port.places.shardOf('/', 'q')
  const [idle, waiting] = [new SimChannel(connection), new SimChannel(connection)]
  const publish = (channel: SimChannel, flags: number): void => {
    channel.ingress = ingress
    channel.publish('', 'q', Buffer.from('body'), { flags: EntryFlag.confirm | flags })
  }
  publish(idle, EntryFlag.once)
  node.settle()
  publish(idle, 0)
  publish(waiting, EntryFlag.once)
  port.flush()
  node.turn(ingress)
  closeQos2Publishers(node.shard(ingress).state)
  publish(waiting, EntryFlag.once)
  node.settle()
  expect([idle.failed, waiting.failed]).toEqual([undefined, expect.stringContaining('QoS 2')])
  expect(node.messageCount()).toBe(3)
})
