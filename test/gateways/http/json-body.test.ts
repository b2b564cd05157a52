import { expect, test } from 'vitest'
import { readJsonBody } from '../../../gateways/http/json-body.ts'

test('a pattern may have its backslash once, as guides write it', () => {
  expect(readJsonBody(String.raw`{"pattern":"^federated\.\d"}`)).toEqual({
    pattern: String.raw`^federated\.\d`,
  })
})

test('other escapes mean what JSON says', () => {
  const body = { text: '\\.\n"\u00e9\\', more: 1 }
  expect(readJsonBody(JSON.stringify(body))).toEqual(body)
  expect(readJsonBody(String.raw`{"text":"\u00e9\/\\."}`)).toEqual({ text: String.raw`é/\.` })
  expect(() => readJsonBody(String.raw`{"text":"\u00"}`)).toThrow('the body is not JSON')
  expect(() => readJsonBody('{"text":"\\')).toThrow('the body is not JSON')
})

test('a body may have only so many values, but any number of commas in a text', () => {
  expect(() => readJsonBody(JSON.stringify({ list: Array(300_000).fill(0) }))).toThrow('at most')
  expect(readJsonBody(JSON.stringify({ text: ','.repeat(300_000) }))).toHaveProperty('text')
})

test('a long name is refused before the body is parsed, but a long value is not', () => {
  const long = 'a'.repeat(16_384)
  expect(() => readJsonBody(`{"${long}" \n: and no JSON`)).toThrow('at most 16383 characters')
  const body = { [long.slice(1)]: long, next: [long, ':'] }
  expect(readJsonBody(JSON.stringify(body))).toEqual(body)
})
