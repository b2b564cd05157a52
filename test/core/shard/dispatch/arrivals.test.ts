import { expect, test } from 'vitest'
import { EntryFlag } from '../../../../shared/bus/wire.ts'
import { placeQueue } from '../../../../shared/placement.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

const queue = ['a', 'b', 'c', 'd', 'e', 'f'].find(
  (name) => placeQueue('/', name, 3) === 2,
) as string
const plain = { passive: false, durable: true, exclusive: false, autoDelete: false, arguments: [] }

test('a message that overtakes the declaration of its queue waits for it, and is not confirmed before', () => {
  const node = new SimNode({ shards: 3 })
  const connection = new SimConnection(node.startGateway().port, 'owner')
  node.settle()
  const channel = new SimChannel(connection)
  channel.ingress = 1
  // Across nodes, the ring from the registry can be much slower than the others.
  const { peers } = node.shard(2).state
  const [registry] = peers.splice(0, 1, undefined)
  connection.request(0, { op: 'queueDeclare', connection: connection.slot, queue, ...plain })
  node.settle()
  channel.publish('', queue, Buffer.from('x'), { flags: EntryFlag.confirm })
  node.settle()
  expect(channel.confirmed).toBe(0)
  peers[0] = registry
  node.settle()
  expect([channel.confirmed, node.messageCount()]).toEqual([1, 1])
})
