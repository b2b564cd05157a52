// A mirror is read part by part while everything changes, and is the same as the topology in the end.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { RegistryOp } from '../../../../core/model/topology/registry-op.ts'
import { TopologyFeed } from '../../../../core/shard/registry/topology-feed.ts'
import type { ShardEvent } from '../../../../shared/bus/control.ts'
import type { Topology } from '../../../../shared/topology/topology.ts'
import { changesThatMake } from '../../../../shared/topology/topology-copy.ts'
import { TopologyMirror } from '../../../../shared/topology/topology-mirror.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimConnection } from '../../../support/sim-session.ts'

const names = ['a', 'b', 'c']
const all = { configure: '.*', write: '.*', read: '.*' }

type Step = readonly [kind: number, first: number, second: number]

/** What a step asks: of the registry as an operator, or for a connection to the vhost `/`. */
function opOf([kind, first, second]: Step, connection: number): RegistryOp | object {
  const name = names[first] as string
  const other = names[second] as string
  const flags = { passive: false, durable: true, autoDelete: false, arguments: [] }
  const binding = { routingKey: other, arguments: [], connection }
  const ops = [
    { op: 'queueDeclare', queue: name, exclusive: false, connection, ...flags },
    { op: 'queueDelete', queue: name, ifUnused: false, ifEmpty: false, connection },
    { op: 'exchangeDeclare', exchange: name, type: 'topic', internal: false, connection, ...flags },
    { op: 'exchangeDelete', exchange: name, ifUnused: false, connection },
    { op: 'queueBind', queue: name, exchange: other, ...binding },
    { op: 'queueUnbind', queue: name, exchange: other, ...binding },
    { op: 'exchangeBind', destination: name, source: other, ...binding },
    { op: 'addVhost', name },
    { op: 'deleteVhost', name },
    { op: 'addUser', name, passwordHash: '', tags: [other] },
    { op: 'deleteUser', name },
    { op: 'setPermissions', user: name, vhost: other, ...all },
    { op: 'setPolicy', vhost: '/', name, pattern: other, definition: { 'max-length': second } },
    { op: 'clearPolicy', vhost: '/', name },
    { op: 'pauseQueue', vhost: '/', queue: name },
    { op: 'setVhostLimits', vhost: name, limits: { 'max-queues': 9 } },
  ]
  return ops[kind % ops.length] as object
}

function lines(topology: Topology): string[] {
  return [...changesThatMake(topology)]
    .map((change) => JSON.stringify(Object.entries(change).sort()))
    .sort()
}

test('a mirror that is read while things change ends up the same', async () => {
  const step = fc.tuple(fc.nat(15), fc.nat(2), fc.nat(2))
  const steps = fc.array(step, { minLength: 20, maxLength: 120 })
  await fc.assert(
    fc.property(steps, fc.nat(60), fc.integer({ min: 1, max: 7 }), (all, before, partSize) => {
      const node = new SimNode({ shards: 2 })
      const { port } = node.startGateway()
      const connection = new SimConnection(port, 'c', 1 << 20)
      node.settle()
      const { topology } = node.shard(0).state
      const mirror = new TopologyMirror()
      const event = (_: unknown, told: ShardEvent): void => {
        if (told.event === 'topologyChanged') mirror.onChanges(told.changes)
      }
      const feed = new TopologyFeed({ topology, event }, partSize)
      const reader = { lost: false } as Parameters<typeof feed.next>[0]
      port.onTopologyChanged = (changes) => feed.tell(changes)
      port.request(0, { op: 'readTopology' }, { onReply: () => {} })
      node.settle()
      for (const [index, each] of all.entries()) {
        const op = opOf(each, connection.slot)
        if ('connection' in op) port.request(0, op as never, { onReply: () => {} })
        else port.command(op as never, () => {})
        node.settle()
        if (index >= before && !mirror.isWhole) mirror.onPart(feed.next(reader))
      }
      while (!mirror.isWhole) mirror.onPart(feed.next(reader))
      expect(lines(mirror.topology)).toEqual(lines(topology))
    }),
    { numRuns: 100 },
  )
})
