import { expect, test } from 'vitest'
import { propertiesToSections } from '../../../shared/amqp10/properties-to-sections.ts'
import {
  ConversionCache,
  cachedBytesMax,
  largePropertiesMin,
} from '../../../shared/message/conversion-cache.ts'
import { encodeProperties } from '../../../shared/message/properties.ts'

test('large properties are converted once, wherever they lie, until others have taken their room', () => {
  const cache = new ConversionCache<number>()
  let conversions = 0
  const get = (last: number, at = 0, size = largePropertiesMin): number => {
    const bytes = Buffer.alloc(1 + at + size).subarray(1)
    bytes[at + size - 1] = last
    return cache.get(bytes, at, size, () => ++conversions)
  }
  expect([get(0xfe), get(0xff), get(0xfe, 7), get(0xff, 9)]).toEqual([1, 2, 1, 2])
  expect([get(0, 0, cachedBytesMax), get(0xfe)]).toEqual([3, 4])
  expect([get(0, 0, 10), get(0, 0, 10)]).toEqual([5, 6])
})

test('other properties in the same memory get their own result', () => {
  const [cache, bytes] = [new ConversionCache<number>(), Buffer.alloc(largePropertiesMin)]
  expect([1, 2].map((byte) => cache.get(bytes.fill(byte), 0, bytes.length, () => byte))).toEqual([
    1, 2,
  ])
})

test('each of many properties is found again, in whichever order they came', () => {
  const cache = new ConversionCache<number>()
  const bytes = Array.from({ length: 100 }, (_, i) => (i * 37) % 100)
  const get = (byte: number, result: number): number =>
    cache.get(Buffer.alloc(largePropertiesMin, byte), 0, largePropertiesMin, () => result, byte % 2)
  for (const byte of bytes) get(byte, byte)
  expect(bytes.map((byte) => get(byte, -1))).toEqual(bytes)
})

test('the same properties of an MQTT publisher and of another one get their own sections', () => {
  const value = 'a'.repeat(largePropertiesMin)
  const bytes = encodeProperties({ correlationId: 'c', headers: [['h', { type: 'S', value }]] })
  const convert = (isMqtt: boolean) =>
    propertiesToSections(bytes, 0, bytes.length, { isMqtt, died: false })
  expect(convert(true)).toBe(convert(true))
  expect(convert(true).bare).not.toEqual(convert(false).bare)
})
