import { expect, test } from 'vitest'
import { messagePackText } from '../../../gateways/http/page/parts/message-pack.ts'

const textOf = (hex: string) => messagePackText(new Uint8Array(Buffer.from(hex, 'hex')))

test.each([
  ['longs', '92cf1000000000000001d3fffffffffffffffe', ['1152921504606846977', -2]],
  ['bytes and extensions', '92c40200ffd6ff00000001', ['bytes 00 ff', 'type -1, bytes 00 00 00 01']],
  ['keys that are no texts', '8301c0c3c2c4010aa161', { 1: null, true: false, 'bytes 0a': 'a' }],
])('the page shows %s of MessagePack', (_, hex, shown) => {
  expect(JSON.parse(textOf(hex) ?? '')).toEqual(shown)
})

test.each([
  ['a number', '05'],
  ['bytes alone', 'c4015b'],
  ['a list that is cut off', 'ddffffffff01'],
  ['a list with more behind it', '910101'],
])('%s is not shown as MessagePack', (_, hex) => {
  expect(textOf(hex)).toBeUndefined()
})
