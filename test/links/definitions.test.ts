// How the definitions of links are read.

import { expect, it } from 'vitest'
import { checkLinkParameter, withoutSecrets } from '../../shared/links/parameters.ts'
import { readShovel } from '../../shared/links/shovel.ts'
import { readUpstream } from '../../shared/links/upstream.ts'

const shovel = { 'src-uri': 'amqp://', 'src-queue': 'q', 'dest-uri': 'amqp://host' }

it.each([
  ['amqp://', { host: '', user: undefined, vhost: undefined, shown: 'amqp://' }],
  ['amqp://app@/%2f', { host: '', user: 'app', password: undefined, vhost: '/' }],
  [
    'amqps://a%40:p@ss@h?password=x',
    { user: 'a@', password: 'p@ss', port: 5671, shown: 'amqps://h' },
  ],
  ['amqp://u:p@[::1]:1/v', { host: '::1', port: 1, vhost: 'v', shown: 'amqp://[::1]:1/v' }],
])('reads the URI %s', (uri, parts) => {
  expect(readUpstream({ uri }).uris).toMatchObject([parts])
})

it.each([
  [{ 'src-uri': undefined }, 'src-uri is required'],
  [{ 'src-uri': [] }, 'a string or a list of strings'],
  [{ 'dest-uri': 'amqp://u:s3cret/x@host' }, 'percent-encoded'],
  [{ 'dest-uri': 'amqp://u:s3cret%@host' }, 'percent-encoding'],
  [{ 'dest-uri': 'amqps://u:s3cret@host?verify=no' }, 'verify_peer or verify_none'],
  [{ 'src-exchange': 'x' }, 'cannot both be given'],
  [{ 'src-queue': undefined }, 'src-queue or src-exchange is required'],
  [{ 'dest-qeue': 'q' }, 'unknown here: dest-qeue'],
  [{ 'dest-protocol': 'amqp10' }, 'dest-address is required'],
  [{ 'ack-mode': 'no-ack', 'src-delete-after': 1 }, 'cannot be combined'],
  [{ 'dest-uri': 'amqp:///%2F', 'dest-queue': 'q' }, 'back into its own source'],
  [
    { 'src-uri': 'amqp://HOST:5672', 'dest-exchange': '', 'dest-exchange-key': 'q' },
    'its own source',
  ],
  [
    { 'src-uri': 'amqp://host', 'dest-protocol': 'amqp10', 'dest-address': '/queues/q' },
    'its own source',
  ],
  [{ 'src-queue': undefined, 'src-exchange': 'x', 'dest-uri': 'amqp://' }, 'its own source'],
  [{ 'src-prefetch-count': 70_000 }, 'from 0 to 65535'],
  [{ 'dest-publish-properties': { expiration: 'soon' } }, 'number of milliseconds'],
])('refuses a shovel with %j', (keys, text) => {
  const { problem } = checkLinkParameter('shovel', { ...shovel, ...keys }, '/')
  expect(problem).toContain(text)
  expect(problem).not.toContain('s3cret')
})

it.each([
  [Array.from({ length: 17 }, () => 'amqp://h'), 'at most 16 URIs'],
  [`amqp://u:${'p'.repeat(20_000)}@h`, '16384 characters'],
  [`amqp://h?${'a&'.repeat(33)}`, 'at most 32 query parameters'],
])('refuses URIs that would be too large for thousands of federation links (%#)', (uri, text) => {
  expect(checkLinkParameter('federation-upstream', { uri }, '/').problem).toContain(text)
  const set = [{ upstream: 'hub', uri }]
  expect(checkLinkParameter('federation-upstream-set', set, '/').problem).toContain(text)
})

it('takes the keys of earlier versions of RabbitMQ', () => {
  const old = { 'prefetch-count': 7, 'delete-after': 3, 'add-forward-headers': true }
  expect(readShovel({ ...shovel, ...old })).toMatchObject({
    prefetch: 7,
    deleteAfter: 3,
    addsForwardHeaders: true,
  })
})

it.each([
  ['amqp://u:p@ss@h:1/v', 'amqp://u@h:1/v'],
  ['amqps://h:1?password=p&keyfile=/a@b&password=p', 'amqps://h:1?keyfile=/a@b'],
  ['amqp://u:p/w#@h', 'amqp://u@h'],
])('takes the passwords out of %s', (uri, rest) => {
  expect(withoutSecrets([{ uri: [uri], queue: 'q' }])).toEqual([{ uri: [rest], queue: 'q' }])
})
