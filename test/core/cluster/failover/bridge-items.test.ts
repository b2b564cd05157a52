import { expect, test } from 'vitest'
import { ItemReader, ItemWriter, recordOf } from '../../../../core/cluster/failover/bridge-items.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import { withEntry } from './journal-rig.ts'

const records = [
  withEntry(Record.publish, [1, 0], 'first').record as Buffer,
  recordOf(Record.settle, [1, 2, 0, 0]),
  withEntry(Record.publish, [1, 0], 'x'.repeat(100)).record as Buffer,
]

function passOn(chunks: readonly Buffer[], leftOut?: number): Uint8Array[] {
  const writer = new ItemWriter()
  const reader = new ItemReader({
    onRecord: (shard, type, record) => type === leftOut || writer.record(shard, record),
    onControl: () => {},
    onMeta: () => {},
  })
  for (const chunk of chunks) reader.push(chunk)
  // The first piece names the shard.
  return writer.take().slice(1)
}

/** Small buffers come from a pool, in which they could lie behind the piece that names the shard. */
function apart(pieces: readonly Buffer[]): Buffer {
  return Buffer.from(new Uint8Array(Buffer.concat(pieces)).buffer)
}

test('records stay whole wherever the socket cuts them', () => {
  const bytes = apart(records)
  for (let at = 0; at <= bytes.length; at++) {
    const chunks = [bytes.subarray(0, at), bytes.subarray(at, at + 5), bytes.subarray(at + 5)]
    expect(Buffer.concat(passOn(chunks))).toEqual(bytes)
  }
})

test('records that came together are passed on without a copy, and without those left out', () => {
  const bytes = apart(records)
  expect(passOn([bytes]).map(({ buffer }) => buffer === bytes.buffer)).toEqual([true])
  expect(passOn([bytes], Record.settle)).toEqual([records[0], records[2]])
})

test('requests of any size keep their order among records, and thousands of them are a few pieces', () => {
  const writer = new ItemWriter()
  const sizes = [...Array.from({ length: 3000 }, (_, i) => 1 + (i % 50)), 32_768, 32_769, 200_001]
  const sent: unknown[] = []
  const pieces: Uint8Array[] = []
  for (const [request, size] of sizes.entries()) {
    const payload = Buffer.alloc(size, String(request))
    writer.control(request % 3, Record.control, request, payload)
    sent.push([request % 3, request, String(payload)])
    // What was taken may wait for a socket while more is written.
    if (request === 500) pieces.push(...writer.take())
    if (request % 1000 !== 0) continue
    writer.record(1, records[0] as Buffer)
    writer.meta({ meta: 'alive' })
    sent.push([1, records[0]], 'alive')
  }
  pieces.push(...writer.take())
  const got: unknown[] = []
  new ItemReader({
    onRecord: (shard, _, record) => got.push([shard, record]),
    onControl: (shard, _, request, payload) => got.push([shard, request, String(payload)]),
    onMeta: ({ meta }) => got.push(meta),
  }).push(Buffer.concat(pieces))
  expect(got).toEqual(sent)
  expect(pieces.length).toBeLessThan(40)
})
