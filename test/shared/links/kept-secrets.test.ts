// A definition that was read with masks, changed and written back has the secrets that it had.

import { expect, test } from 'vitest'
import { withKeptSecrets } from '../../../shared/links/kept-secrets.ts'
import { maskSecrets } from '../../../shared/links/parameters.ts'

test.each([
  { uri: 'amqps://u:p%40$&@a/v?password=k&heartbeat=5', 'max-hops': 2 },
  { uri: ['amqp://u:1@a', 'amqp://u:2@a', 'amqp://b'] },
  { 'dest-uri': 'https://t@a/hook?k=1', 'dest-secret': ['x', 'y'], 'dest-headers': { a: 'z' } },
  [{ upstream: 'a', uri: 'amqp://u:1@a' }, { upstream: 'b' }],
])('%j comes back as it was', (stored) => {
  expect(withKeptSecrets(maskSecrets(stored), stored)).toEqual(stored)
})

test.each([
  ['amqp://u:p$&@a/v', 'amqp://u:********@b:5673/w', 'amqp://u:p$&@b:5673/w'],
  ['amqp://u:p@a', 'amqp://u:new@a', 'amqp://u:new@a'],
  ['amqps://a?password=k&verify=x', 'amqps://b?password=********', 'amqps://b?password=k'],
  ['https://u:p@a:81/hook?k=1', 'https://b/********', 'https://u:p@b/hook?k=1'],
  [['amqp://u:1@a', 'amqp://u:2@b'], 'amqp://u:********@b', 'amqp://u:2@b'],
  [
    ['amqp://u:1@a', 'amqp://u:2@b'],
    ['amqp://u:********@b', 'amqp://u:********@a'],
    ['amqp://u:2@b', 'amqp://u:1@a'],
  ],
])('%j, changed to %j, is %j', (stored, changed, kept) => {
  expect(withKeptSecrets({ uri: changed }, { uri: stored })).toEqual({ uri: kept })
})

test.each([
  ['amqp://a', 'amqp://u:********@a'],
  ['https://a/hook', 'https://a/********/more'],
  ['amqp://u:p@a', 'https://a/********'],
  [['amqp://u:1@a', 'amqp://u:2@b'], 'amqp://u:********@c'],
  [
    ['amqp://u:1@a', 'amqp://u:2@b'],
    ['amqp://u:********@b', 'amqp://u:********@c'],
  ],
])('%j has no secret for %j, so a mask stays', (stored, changed) => {
  expect(JSON.stringify(withKeptSecrets({ uri: changed }, { uri: stored }))).toContain('********')
})

test('a secret does not move to a key that is shown', () => {
  const stored = { 'dest-secret': 's3cret', 'dest-queue': 'q' }
  expect(JSON.stringify(withKeptSecrets({ 'dest-queue': '********' }, stored))).not.toContain('s3')
})
