// The stream that stands for the shards, with a test in the place of a shard.

import { once } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  ItemReader,
  ItemWriter,
  recordOf,
  wordOf,
} from '../../../../core/cluster/failover/bridge-items.ts'
import { ShardStream } from '../../../../core/cluster/node/shard-stream.ts'
import { createArena } from '../../../../shared/bus/arena.ts'
import { createDoorbell, Doorbell } from '../../../../shared/bus/doorbell.ts'
import { createLink, createNodeWords } from '../../../../shared/bus/link.ts'
import { RingReader, RingWriter } from '../../../../shared/bus/ring.ts'
import { Record } from '../../../../shared/bus/wire.ts'

/** Far more records than a ring or the queue of the bridge holds. */
const count = 200_000
const numbers = Array.from({ length: count }, (_, i) => i)

function open() {
  const link = createLink(1, 4, 4096)
  const [arena, bell] = [createArena(4 * 16_384, 16_384), createDoorbell()]
  const memory = {
    arena,
    nodeWords: createNodeWords(),
    bell,
    shardBells: [createDoorbell()],
    links: [link],
  }
  const events = { onMeta: () => {}, onWriterEnded: vi.fn(), onDetached: vi.fn() }
  const stream = new ShardStream(memory, recordOf(Record.unused, [-1, 0]), events)
  onTestFinished(() => stream.detach())
  const [reader, writer] = [new RingReader(link.toShard), new RingWriter(link.toGateway)]
  return { stream, events, reader, writer, bell: new Doorbell(bell) }
}

test('a writer waits while the ring is full, and has ended only when the shard has taken all', async () => {
  const { stream, events, reader, bell } = open()
  const items = new ItemWriter()
  for (const number of numbers) items.record(0, recordOf(Record.credit, [number, 0]))
  expect(stream.write(Buffer.concat(items.take()))).toBe(false)
  stream.resume().end()
  const taken: number[] = []
  while (events.onWriterEnded.mock.calls.length === 0) {
    reader.look()
    for (let i = reader.next(); i >= 0; i = reader.next()) taken.push(reader.words[i + 1] as number)
    if (reader.release()) bell.ring()
    await nextTurn()
  }
  expect(taken.join() === numbers.join()).toBe(true)
  expect(events.onDetached).not.toHaveBeenCalled()
  stream.detach()
  await once(stream, 'close')
  expect(events.onDetached).toHaveBeenCalledOnce()
})

test('the ring is not read for a reader that pauses, and nothing is lost or overwritten meanwhile', async () => {
  const { stream, writer, bell } = open()
  let sent = 0
  /** Returns whether the ring had any room. */
  const send = async (): Promise<boolean> => {
    const before = sent
    for (let at = writer.reserve(3); at >= 0 && sent < count; at = writer.reserve(3)) {
      writer.words.set([(3 << 8) | Record.unused, sent++, 0], at)
      writer.commit(3)
    }
    writer.publish()
    bell.ring()
    await nextTurn()
    stream.bridge.turn()
    return sent > before
  }
  while (await send());
  expect(sent).toBeLessThan(count / 2)
  expect(stream.isRead).toBe(false)
  const records: Buffer[] = []
  const items = new ItemReader({
    onRecord: (_shard, _type, record) => records.push(record),
    onControl: () => {},
    onMeta: () => {},
  })
  stream.on('data', (chunk) => items.push(chunk))
  while (sent < count) await send()
  stream.detach()
  await once(stream, 'end')
  expect(stream.isRead).toBe(true)
  expect(records.map((record) => wordOf(record, 1)).join() === [-1, ...numbers].join()).toBe(true)
})
