// Stream clients may publish any bytes. These are messages with a few bytes changed, on their way out of a stream and
// into another.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { StoredFormReader, StoredFormWriter } from '../../../shared/amqp10/stored-form.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { decodeProperties } from '../../../shared/message/properties.ts'
import { asAmqp10, extremeAnnotations } from '../../attack/extreme-messages.ts'
import { bodySource } from '../../support/body-source.ts'
import { isNightly } from '../../support/nightly.ts'

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
const short = [
  '005375a00161 005375b00000000162 005378c10502a3016140',
  '005370c0090341500170000000ff 005373c00c04a10161a0016240a1026364 005377a10161',
  '005372c11002a303782d61e00802c0020140020141 00537645 005376c0020140',
  '005374c11204a10161e00401c00100a10162c103024040 00800000000000000075a000 005375a000',
].map(hex)
const long = extremeAnnotations({}).slice(0, 3).flatMap(asAmqp10)
const codes = hex('0001020304404445535570727374757778808398a0a1a3b0b1b3c0c1d0d1e0f0ff')
const change = fc.tuple(fc.noBias(fc.nat()), fc.oneof(fc.constantFrom(...codes), fc.nat(255)))

const reader = new StoredFormReader('q')
const writer = new StoredFormWriter()

/** Returns the entry and what is stored of it, if the memory behind them is filled with `filler`. */
function convert(message: Buffer, filler: number, flags: number): string {
  const behind = Buffer.alloc(300, filler)
  reader.prepare(Buffer.concat([message, behind]), 0, message.length)
  reader.setOffset(0)
  const { bodyAt, bodySize, exchangeAndKeySize, extraSize, propsSize } = reader
  const head = reader.bytes.subarray(0, exchangeAndKeySize + extraSize + propsSize)
  const body = Buffer.from(reader.body.subarray(bodyAt, bodyAt + bodySize))
  decodeProperties(head, exchangeAndKeySize + extraSize, propsSize)
  const entry = Buffer.concat([head, body, behind])
  writer.prepare(entry, 0, exchangeAndKeySize, extraSize, propsSize, bodySize, flags)
  const stored = Buffer.alloc(writer.size(bodySize), filler)
  writer.write(stored, 0, bodySource(body), bodySize)
  expect(stored.includes('x-conversion-error')).toBe(false)
  return Buffer.concat([head, body, stored]).toString('hex')
}

test('a damaged message is converted without an exception, and takes in no other bytes', {
  timeout: 0,
}, async () => {
  const property = fc.property(
    fc.oneof(fc.constantFrom(...short), fc.constantFrom(...long)),
    fc.array(change, { maxLength: 4 }),
    fc.constantFrom(0, EntryFlag.died),
    (whole, changes, flags) => {
      const message = Buffer.from(whole)
      for (const [at, byte] of changes) message[at % message.length] = byte
      expect(convert(message, 0x40, flags)).toBe(convert(message, 1, flags))
    },
  )
  await fc.assert(property, { numRuns: isNightly ? 100_000 : 3000 })
})
