// The single active consumer of a stream keeps its turn when a cluster gets a new leader.

import { expect, test } from 'vitest'
import { requestsToCreate } from '../../../../gateways/bus/stream-declarations.ts'
import type { OpOf } from '../../../../shared/bus/control.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimConnection } from '../../../support/sim-session.ts'

/** A shard that expects so many gateways, each with a consumer of the third partition of a super stream. */
function newLeader(gateways: number) {
  const node = new SimNode({ shards: 1, takeover: { gateways, waitMs: 1500 } })
  const setUp = new SimConnection(node.startGateway().port, 'set-up')
  const partitions = ['a', 'b', 'c']
  const args = [['x-queue-type', { type: 'S', value: 'stream' }]] as const
  const wanted = { name: 'super', partitions, bindingKeys: partitions, arguments: args }
  for (const op of requestsToCreate(setUp.slot, wanted)) {
    setUp.request(0, op)
    node.settle()
  }
  const stream = node.shard(0).state.topology.vhosts.get('/')?.queues.get('c')?.id as number
  const turns: string[] = []
  /** Returns what makes the gateway leave for the next leader. */
  const resume = (since: number, isWaiting: boolean): (() => void) => {
    const { port, links } = node.startGateway()
    const connection = new SimConnection(port, `${since}`)
    node.settle()
    const op: OpOf<'streamSubscribe'> = {
      op: 'streamSubscribe',
      connection: connection.slot,
      subscription: port.consumers.add({
        onDeliver: () => {},
        onCancelled: () => {},
        onActive: (active) => turns.push(`${since} ${active ? 'reads' : 'stops'}`),
      }),
      stream: 'c',
      name: 'app',
      singleActive: true,
      superStream: 'super',
      resumed: { stream, since, isWaiting },
    }
    connection.request(0, op)
    connection.request(0, { op: 'restored', isNew: false })
    node.settle()
    return () => {
      node.shard(0).loseGateway(links[0]?.id as number, true)
      node.turn(0)
      node.settle()
    }
  }
  return { resume, turns }
}

test.each([
  [3, 1, 2],
  [1, 2, 3],
])('the active one is not disturbed when the members come as %i, %i, %i', (...order) => {
  const { resume, turns } = newLeader(3)
  for (const since of order) resume(since, since !== 3)
  expect(turns).toEqual(['3 reads'])
})

test('another member gets the turn if the active one does not come back', () => {
  const { resume, turns } = newLeader(2)
  for (const since of [2, 1]) resume(since, true)
  expect(turns).toEqual(['1 reads'])
})

test('a leader that hands over does not pass on the turn of a gateway that leaves first', () => {
  const { resume, turns } = newLeader(2)
  const move = resume(1, false)
  resume(2, true)
  move()
  expect(turns).toEqual(['1 reads'])
})
