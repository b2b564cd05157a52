import { hostname } from 'node:os'
import { expect, test } from 'vitest'
import { sourceOfRequest } from '../../../../gateways/host/http/request-source.ts'

const browser = { 'user-agent': 'Mozilla/5.0 (KHTML, like Gecko)' }
const socket = { upgrade: 'websocket', host: 'mq.example:15674' }

test.each([
  ...['localhost:3000', 'app.localhost', '127.1.2.3', '[::1]:80', hostname()].flatMap(
    (host) =>
      [
        [true, { ...browser, ...socket, origin: `http://${host}` }],
        [true, { ...browser, host }],
      ] as const,
  ),
  ...['other.example', '127.other.example', 'localhost.example', 'notlocalhost'].flatMap(
    (host) =>
      [
        [false, { ...browser, ...socket, host, origin: `http://${host}` }],
        [false, { ...browser, host }],
        [false, { ...socket, origin: `https://${host}` }],
        [true, { host }],
      ] as const,
  ),
  [true, { ...browser, ...socket, origin: 'file://' }],
  [false, { ...browser, ...socket, host: 'localhost', origin: 'null' }],
  [true, { ...browser, ...socket, origin: 'https://listed.example' }],
  [true, { ...browser, host: 'listed.example' }],
  [true, socket],
  [true, { ...socket, origin: 'https://mq.example' }],
  [true, { host: 'mq.example', 'accept-language': '*', 'sec-fetch-mode': 'cors' }],
  [false, { host: 'mq.example', 'accept-language': '*', 'user-agent': 'node' }],
  [true, { 'x-forwarded-for': '::1, 127.0.0.1' }],
  [false, { 'x-forwarded-for': '127.0.0.1, 192.0.2.1' }],
  [false, { 'x-forwarded-for': 'unknown' }],
  [false, { 'x-forwarded-for': Array(17).fill('::1').join() }],
  [false, { 'x-real-ip': '192.0.2.1' }],
] as const)('a request from 127.0.0.1 is local: %s, with %j', (loopback, headers) => {
  const source = sourceOfRequest('127.0.0.1', headers, [], ['https://listed.example', '*'])
  expect(source).toMatchObject({ address: '127.0.0.1', loopback })
})

test.each([
  ['192.0.2.9', '192.0.2.1', '192.0.2.9'],
  ['10.0.0.1', '192.0.2.7, 192.0.2.1, 10.0.0.2', '192.0.2.1'],
  ['10.0.0.1', '10.0.0.3,10.0.0.2', '10.0.0.3'],
  ['10.0.0.1', '192.0.2.1:4711', '192.0.2.1'],
  ['10.0.0.1', '[2001:DB8:0::1]:4711', '2001:db8::1'],
  ['10.0.0.1', '192.0.2.1, unknown', '10.0.0.1'],
  ['10.0.0.1', '0::1', '10.0.0.1'],
  ['127.0.0.1', '::ffff:7f00:1, 10.0.0.2', '10.0.0.2'],
])('if %s forwards for %s, the client is at %s', (peer, forwarded, address) => {
  const headers = { 'x-forwarded-for': forwarded }
  const source = sourceOfRequest(peer, headers, ['10.0.0.0/8', '127.0.0.1'], [])
  expect(source).toEqual({ address, loopback: false })
})

test('the browsers of other machines behind a local proxy are not throttled together as pages of other sites', () => {
  const headers = { ...browser, host: 'mq.example', 'x-forwarded-for': '192.0.2.1' }
  const source = sourceOfRequest('127.0.0.1', headers, [], [])
  expect(source).toEqual({ address: '127.0.0.1', loopback: false })
})
