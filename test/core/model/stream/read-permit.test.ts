// The consumers of one connection take turns with large messages of a stream.

import { expect, test } from 'vitest'
import type { CursorOptions, CursorOwner } from '../../../../core/model/log/stream-log.ts'
import type { StreamQueue } from '../../../../core/model/stream/stream-queue.ts'
import { textField } from '../../../../shared/message/value.ts'
import { SimNode } from '../../../support/sim-node.ts'
import { SimChannel, SimConnection } from '../../../support/sim-session.ts'

/** Three consumers with link credit, whose cursors have all asked for a permit. One message fills the window. */
function setUp() {
  const node = new SimNode({ shards: 1 })
  const { state } = node.shard(0)
  const connection = new SimConnection(node.startGateway().port, 'a 1', 64)
  node.settle()
  connection.request(0, {
    op: 'queueDeclare',
    connection: connection.slot,
    queue: 's',
    passive: false,
    durable: true,
    exclusive: false,
    autoDelete: false,
    arguments: [['x-queue-type', textField('stream')]],
  })
  const channel = new SimChannel(connection)
  node.settle()
  const cursors: (CursorOptions & { owner: CursorOwner })[] = []
  const permitted: number[] = []
  const [stream] = state.queues.loaded.values() as Iterable<StreamQueue>
  ;(stream as StreamQueue).log.openCursor = (options, owner) => {
    const index = cursors.push({ ...options, owner }) - 1
    return { allow: () => {}, close: () => {}, permit: () => void permitted.push(index) }
  }
  /** Returns the cursors that have got a permit since the last call. */
  const settle = (): number[] => {
    node.turn(0)
    node.settle()
    return permitted.splice(0)
  }
  const consumers = [0, 1, 2].map(() =>
    channel.consume('s', { noAck: false, prefetch: 0, credited: true }),
  )
  settle()
  for (const consumer of consumers) consumer.grant(10)
  settle()
  for (const { owner } of cursors) owner.onPermitWanted()
  expect(settle()).toEqual([0])
  const read = (cursor: number): number[] => {
    state.slabs.take(4)
    cursors[cursor]?.owner.onEntry(
      7,
      Int32Array.of(state.slabs.slab, state.slabs.at, 2, 0, 2, 0, 0),
      0,
      0,
    )
    return settle()
  }
  return { state, connection, channel, consumers, cursors, settle, read }
}

test('the next message is read when the client has taken the last one', () => {
  const { connection, cursors, settle, read } = setUp()
  for (const cursor of [0, 1, 2]) {
    expect(read(cursor)).toEqual([])
    cursors[cursor]?.owner.onPermitWanted()
    connection.credit(0)
    expect(settle()).toEqual([(cursor + 1) % 3])
  }
})

test('a consumer that takes its credit back keeps no message, and has it read again later', () => {
  const { state, consumers, cursors, settle, read } = setUp()
  consumers[0]?.grant(0)
  expect(settle()).toEqual([])
  expect(read(0)).toEqual([1])
  expect(state.messages.count).toBe(0)
  expect(cursors[3]?.from).toEqual({ kind: 'offset', value: 7 })
})

test('consumers that leave or have no credit hold up nobody', () => {
  const { channel, consumers, settle } = setUp()
  consumers[1]?.grant(0)
  channel.cancel(consumers[0] ?? expect.unreachable())
  expect(settle()).toEqual([2])
})

test('neither does a message that cannot be read', () => {
  const { cursors, settle } = setUp()
  cursors[0]?.owner.onCaughtUp(8)
  expect(settle()).toEqual([1])
})
