// What happens to a queue between the check of `if-empty` or `if-unused` and its deletion.

import { describe, expect, test, vi } from 'vitest'
import type { PeerLink } from '../../../../core/shard/state/peer-link.ts'
import type { PeerOp } from '../../../../core/shard/state/shard-requests.ts'
import { textField } from '../../../../shared/message/value.ts'
import { queueDeclare } from '../../model/topology/fixture.ts'
import { StoredRows } from '../../store/stored-rows.ts'
import { Client } from '../dispatch/client.ts'
import { askShard } from './ask-shard.ts'

/** Has an empty queue, and a disk on which deletions wait. */
class Bench {
  readonly disk = new StoredRows()
  readonly client: Client
  readonly queue: string
  readonly answers: (number | 'deleted')[] = []

  constructor(shard: number, type = 'classic') {
    this.disk.durableUpTo = Number.POSITIVE_INFINITY
    this.client = new Client(3, undefined, undefined, this.disk)
    this.queue = this.client.queue(shard, [['x-queue-type', textField(type)]])
    this.disk.sync()
  }

  delete(conditions: { ifEmpty?: true; ifUnused?: true }): void {
    const { connection, node } = this.client
    const op = { connection: connection.slot, queue: this.queue, ifEmpty: false, ifUnused: false }
    connection.request(0, { op: 'queueDelete', ...op, ...conditions }, ({ error }) => {
      this.answers.push(error?.code ?? 'deleted')
    })
    node.settle()
  }

  /** Returns whether the message is confirmed. */
  publish(): boolean {
    const { channel, node } = this.client
    const { confirmed } = channel
    channel.publish('', this.queue, Buffer.from('m'))
    node.settle()
    return channel.confirmed > confirmed
  }

  /** Returns the code of the refusal, if there is one. */
  consume(): number | undefined {
    const consumer = this.client.channel.consume(this.queue, { prefetch: 1 })
    this.client.node.settle()
    return consumer.error?.code
  }

  endWrite(how: 'sync' | 'refuse'): void {
    this.disk[how]()
    this.client.node.settle()
  }

  ask(shard: number, op: PeerOp): PeerOp {
    return askShard(this.client.node, shard, op)
  }

  /** Returns what ends it. */
  beginTakeover(): () => void {
    const { node } = this.client
    const { takeover } = node.shard(1).requests
    takeover.begin({ gateways: 1, waitMs: 1000 })
    return () => {
      takeover.onTimer()
      node.turn(1)
      node.settle()
    }
  }
}

describe.each([
  ['classic', 0],
  ['classic', 1],
  ['stream', 1],
])('a %s queue on shard %i', (type, shard) => {
  test('confirms nothing once it was found empty, however many delete it', () => {
    const bench = new Bench(shard, type)
    const slowShard = vi.spyOn(bench.client.node.shard(1), 'turn').mockReturnValue(false)
    for (let i = 0; i < 2; i++) bench.delete({ ifEmpty: true })
    slowShard.mockRestore()
    bench.client.node.settle()
    expect(bench.publish()).toBe(false)
    bench.endWrite('sync')
    expect([bench.answers, bench.client.channel.nacked]).toEqual([['deleted', 'deleted'], 1])
  })

  test('takes no consumer once it was found unused', () => {
    const bench = new Bench(shard, type)
    bench.delete({ ifUnused: true })
    expect([bench.consume(), bench.publish()]).toEqual([404, true])
  })

  test('goes on if the deletion fails, with the messages that nobody would send again', () => {
    const bench = new Bench(shard, type)
    const { client, queue } = bench
    bench.delete({ ifEmpty: true, ifUnused: true })
    const { mode } = client.channel
    for (client.channel.mode of [0, mode]) expect(bench.publish()).toBe(false)
    bench.endWrite('refuse')
    // The simulated log never tells a stream what is committed.
    expect(client.count(queue)).toBe(type === 'stream' ? 0 : 1)
    bench.delete({ ifEmpty: true })
    expect([bench.answers, bench.publish(), bench.consume()]).toEqual([[406, 406], true, undefined])
  })
})

test('a publisher of the stream protocol that meets a seal ends, so its ids have no gap', () => {
  const bench = new Bench(1, 'stream')
  const { channel, connection, node } = bench.client
  const onPublisherEnded = vi.fn()
  Object.assign(channel.port.channels.get(channel.slot) ?? {}, { onPublisherEnded })
  connection.request(1, {
    op: 'declarePublisher',
    channel: channel.slot,
    stream: bench.queue,
    reference: '',
  })
  const publish = (): void => {
    channel.port.link(1).publishStream(channel.slot, 1, 1, 0, 0, 0, 0, [])
    node.settle()
  }
  bench.delete({ ifEmpty: true })
  publish()
  bench.endWrite('refuse')
  publish()
  expect([channel.nacked, onPublisherEnded.mock.calls.length]).toEqual([2, 1])
})

test('a message that another shard has routed to the queue before its deletion is refused after it', () => {
  const bench = new Bench(1)
  const { channel, node } = bench.client
  channel.ingress = 2
  const { lane } = node.shard(2).state.peers[1] as PeerLink
  const slowRing = vi.spyOn(lane.ring, 'publish').mockReturnValue(false)
  bench.publish()
  bench.delete({ ifEmpty: true })
  bench.endWrite('sync')
  slowRing.mockRestore()
  node.turn(2)
  node.settle()
  expect([bench.answers, channel.nacked]).toEqual([['deleted'], 1])
})

test('a seal ends with its registry, and is given to a leader that does not have it', () => {
  const bench = new Bench(1)
  const ofNewRegistry = bench.ask(0, { peer: 'describeTopology', queueDigests: [] })
  bench.delete({ ifEmpty: true })
  bench.ask(1, ofNewRegistry)
  expect(bench.publish()).toBe(true)
  bench.ask(1, bench.ask(0, { peer: 'describeTopology', queueDigests: [] }))
  expect(bench.publish()).toBe(false)
})

describe('a deletion that waits for a takeover', () => {
  test('sees the consumers that come back', () => {
    const bench = new Bench(1)
    const endTakeover = bench.beginTakeover()
    bench.delete({ ifUnused: true })
    bench.consume()
    endTakeover()
    expect(bench.answers).toEqual([406])
  })

  test('sets no seal if its link was replaced', () => {
    const bench = new Bench(1)
    const endTakeover = bench.beginTakeover()
    bench.delete({ ifEmpty: true })
    bench.ask(1, bench.ask(0, { peer: 'describeTopology', queueDigests: [] }))
    endTakeover()
    expect(bench.publish()).toBe(true)
  })

  test('looks again if the name has passed to another queue', () => {
    const bench = new Bench(1)
    const { connection, node } = bench.client
    const endTakeover = bench.beginTakeover()
    bench.delete({ ifEmpty: true })
    bench.delete({})
    connection.request(0, { ...queueDeclare(bench.queue), connection: connection.slot })
    node.settle()
    bench.endWrite('sync')
    bench.publish()
    endTakeover()
    expect(bench.answers).toEqual(['deleted', 406])
  })
})
