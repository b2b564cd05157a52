import { expect, test } from 'vitest'
import { makeBody } from '../../../../bench/load/bodies.ts'
import {
  CompressionConsent,
  Compressor,
  decompress,
} from '../../../../core/cluster/nats/compression.ts'
import { buildBlock, parseRecord } from '../../../../core/store/format/feed-record.ts'

function blockOf(body: Buffer): Uint8Array {
  const place = { id: { epoch: 65, number: 2 }, seen: [1, 1], after: undefined }
  return buildBlock(0, place, [new Int32Array(new Uint8Array(body).buffer)]).bytes
}

const json = blockOf(makeBody('json', 200_000))

test('a block of JSON shrinks to a third, and is the same record afterwards', () => {
  const sent = Buffer.from(new Compressor().compress(json))
  expect(sent.length).toBeLessThan(json.length / 3)
  expect(decompress(sent).equals(json)).toBe(true)
})

test.each([
  ['small', blockOf(makeBody('letter', 8000))],
  ['random', blockOf(makeBody('random', 200_000))],
])('a %s block is sent and read as it is', (_, block) => {
  expect(new Compressor().compress(block)).toBe(block)
  const received = Buffer.from(block)
  expect(decompress(received)).toBe(received)
})

test('after a block that does not shrink, compression pauses for some blocks', () => {
  const compressor = new Compressor()
  compressor.compress(blockOf(makeBody('random', 20_000)))
  const arePlain = Array.from({ length: 18 }, () => compressor.compress(json) === json)
  expect(arePlain).toEqual([...Array(16).fill(true), false, false])
})

test('a compressed block that is cut off or has a wrong byte is no record', () => {
  const sent = Buffer.from(new Compressor().compress(json))
  const changed = Buffer.from(sent.with(1000, (sent[1000] as number) ^ 1))
  for (const bytes of [changed, sent.subarray(0, 1000), sent.subarray(0, 4), sent.subarray(0, 2)])
    expect(parseRecord(decompress(bytes), 0)).toBeUndefined()
})

test('savings count for as long as their records are in the stream', () => {
  const compressor = new Compressor()
  for (const sequence of [5, 6, 8]) compressor.onAppended(sequence, 100 * sequence)
  expect([1, 6, 7, 9].map((first) => compressor.savedFrom(first))).toEqual([1900, 1400, 800, 0])
})

test('compression needs the word of every member, and a new one does not inherit that of its number', () => {
  let members = [1, 2, 3]
  const consent = new CompressionConsent(() => members)
  const isGivenAfter = (member: number, accepts: boolean): boolean => {
    consent.hear(member, accepts)
    return consent.isGiven
  }
  expect([1, 2, 3].map((member) => isGivenAfter(member, true))).toEqual([false, false, true])
  expect(isGivenAfter(3, false)).toBe(false)
  expect(isGivenAfter(3, true)).toBe(true)
  members = [1, 2]
  expect(isGivenAfter(1, true)).toBe(true)
  members = [1, 2, 3]
  expect(consent.isGiven).toBe(false)
})
