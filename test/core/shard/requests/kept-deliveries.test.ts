// A new leader leaves unsettled deliveries with the consumers that have them. The store's model does that with real files.

import { expect, test, vi } from 'vitest'
import type { MessageQueue } from '../../../../core/model/queue/message-queue.ts'
import { Outcome } from '../../../../shared/bus/wire.ts'
import type { FieldTable } from '../../../../shared/message/value.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

const singleActive: FieldTable = [['x-single-active-consumer', { type: 't', value: true }]]

/** A shard that expects two gateways. It has found the messages a, b and c, and d has come since. */
function newLeader(args: FieldTable = []) {
  const node = new SimNode({ shards: 1, takeover: { gateways: 2, waitMs: 1500 } })
  const setUp = new SimConnection(node.startGateway().port, 'set-up')
  const flags = { passive: false, durable: false, exclusive: false, autoDelete: false }
  setUp.request(0, {
    op: 'queueDeclare',
    connection: setUp.slot,
    queue: 'q',
    ...flags,
    arguments: args,
  })
  node.settle()
  const publisher = new SimChannel(setUp)
  const publish = (bodies: string): void => {
    for (const body of bodies) publisher.publish('', 'q', Buffer.from(body))
    node.settle()
  }
  publish('abcd')
  const [queue] = node.shard(0).state.queues.loaded.values() as Iterable<MessageQueue>
  if (queue === undefined) throw new Error('the queue is not loaded')
  queue.messages.lowest.restoredTo = 3

  /** A gateway comes back with a consumer that has the messages at `positions`, by the ids 1, 2 and so on. */
  const resume = (positions: number[], { prefetch = 0, queueId = queue.id, channels = 1 } = {}) => {
    const gateway = node.startGateway()
    const connection = new SimConnection(gateway.port, `${gateway.index}`)
    node.settle()
    const lost: number[] = []
    const claimInNewChannel = (): SimChannel => {
      const channel = new SimChannel(connection)
      const options = { prefetch, resumed: { queueId } }
      const { slot: consumer } = channel.consume('q', options)
      const ids = positions.map((_, index) => index + 1)
      const claims = [{ consumer, queue: queueId, ids, positions }]
      const op = {
        op: 'keepDeliveries',
        channel: channel.slot,
        lastId: ids.length,
        claims,
      } as const
      connection.request(0, op, (answer) => answer.error ?? lost.push(...answer.lost))
      return channel
    }
    const [channel] = Array.from({ length: channels }, claimInNewChannel) as [SimChannel]
    connection.request(0, { op: 'restored', isNew: false })
    node.settle()
    return {
      lost,
      got: () => channel.unacked.map(({ id, entry }) => `${id}${entry.body}`),
      settle: (id: number, outcome: number = Outcome.complete) => {
        gateway.port.link(0).settle(channel.slot, id, outcome, false)
        node.settle()
      },
      move: () => {
        node.shard(0).loseGateway(gateway.links[0]?.id as number, true)
        node.settle()
      },
    }
  }
  return { resume, publish, queue, arena: node.shard(0).state.arena }
}

test('the consumer of a fast node does not get what one on a slow node still has', () => {
  const { resume, queue } = newLeader()
  const fast = resume([])
  expect(fast.got()).toEqual([])
  const slow = resume([0, 2], { prefetch: 2 })
  expect([fast.got(), slow.got(), queue.unackedCount]).toEqual([['1b', '2d'], [], 4])
  fast.move()
  slow.settle(1)
  slow.settle(2, Outcome.requeue)
  expect([slow.got(), queue.unackedCount]).toEqual([['3c'], 3])
})

test('the length limit waits for the end of the takeover, and counts only what nobody has kept', () => {
  const { resume, queue } = newLeader([['x-max-length', { type: 'I', value: 1 }]])
  const [fast, slow] = [resume([0], { prefetch: 1 }), resume([1], { prefetch: 1 })]
  expect([fast.lost, slow.lost, queue.readyCount()]).toEqual([[], [], 1])
  fast.settle(1)
  expect(fast.got()).toEqual(['2d'])
})

test('a message is not kept twice, nor one that has come since, nor one of another queue with that name', () => {
  const { resume, queue } = newLeader()
  expect(resume([0, 3], { prefetch: 1 }).lost).toEqual([2])
  expect(resume([1], { queueId: queue.id + 1, prefetch: 1 }).lost).toEqual([1])
  const late = resume([0, 2])
  expect([late.lost, late.got()]).toEqual([[1], ['3d']])
  late.settle(1)
  expect(queue.unackedCount).toBe(4)
})

test('the claims of many consumers take one pass over the queue, and the first of them gets a message', () => {
  const { resume, queue } = newLeader()
  const passes = vi.spyOn(queue.messages.lowest, 'removeReturned')
  const { lost } = resume([0, 2], { channels: 20 })
  expect([passes.mock.calls.length, lost.length, queue.unackedCount]).toEqual([1, 2 * 19, 2])
})

test('the single active consumer stays the active one, also while its node moves to the next leader', () => {
  const { resume, publish } = newLeader(singleActive)
  const [waiting, active] = [resume([]), resume([0])]
  expect([waiting.got(), active.got()]).toEqual([[], ['2b', '3c', '4d']])
  active.move()
  publish('e')
  expect(waiting.got()).toEqual([])
})

test('a takeover does not wait for messages that find no memory', () => {
  const { resume, queue, arena } = newLeader()
  vi.spyOn(queue.messages.lowest, 'returnUpTo').mockReturnValue(false)
  const first = resume([0], { prefetch: 1 })
  expect(first.lost).toEqual([])
  vi.spyOn(arena, 'used').mockReturnValue(arena.slabCount - 1)
  resume([], { prefetch: 1 })
  expect([first.lost, first.got()]).toEqual([[1], ['2a']])
})
