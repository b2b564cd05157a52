// A new leader of another group has preloaded a topology that may differ from the registry's.

import { expect, test } from 'vitest'
import { changesThatMake } from '../../../../shared/topology/topology-copy.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { Client } from '../dispatch/client.ts'
import { askShard } from './ask-shard.ts'

function nodeWithQueues(count: number): SimNode {
  const client = new Client(2)
  for (let i = 0; i < count; i++) client.queue(1)
  return client.node
}

test.each([
  ['behind', 1],
  ['level with', 2],
  ['ahead of', 3],
])('a standby that is %s the registry gets its queues and its last id', (_, preloaded) => {
  const [registry, standby] = [nodeWithQueues(2), new SimNode({ shards: 2 })]
  const { queues, topology } = standby.shard(1).state
  topology.become(changesThatMake(nodeWithQueues(preloaded).shard(0).state.topology))

  const request = askShard(standby, 1, { peer: 'digestTopology' })
  askShard(standby, 1, askShard(registry, 0, request))

  const { lastId } = registry.shard(0).state.topology
  const hasQueue = (id: number): boolean => queues.get(id) !== undefined
  expect([lastId - 1, lastId, lastId + 1].map(hasQueue)).toEqual([true, true, false])
  expect(topology.lastId).toBe(lastId)
})
