// The address of an old broker, as people type it.

import { expect, it } from 'vitest'
import { readAddress } from '../../../gateways/http/migration/address.ts'

it.each([
  ['http://u:p@h:15672', 'p', 'http://h:15672/'],
  [' u:p@H ', 'p', 'http://h:15672/'],
  ['HTTP://u:p@h/', 'p', 'http://h:15672/ http://h/'],
  ['http://u:p@h:80/api/overview', 'p', 'http://h/'],
  ['https://u:p@h', 'p', 'https://h/ https://h:15671/'],
  ['u:p@h:15671/api', 'p', 'https://h:15671/'],
  ['u:p@[::1]:1/rabbit/#/queues/%2F/a@b', 'p', 'http://[::1]:1/rabbit'],
  ['u:p@h:1/apiary/index.html', 'p', 'http://h:1/apiary'],
  ['u:p@ss/w#r?d:%@h:1', 'p@ss/w#r?d:%', 'http://h:1/'],
  ['u:p%40%2F@h:1', 'p@/', 'http://h:1/'],
  ['u@h:1#', undefined, 'http://h:1/'],
  ['https://u:p@h:1/?cacertfile=/a@b/ca.pem', 'p', 'https://h:1/?cacertfile=/a@b/ca.pem'],
])('%s is understood', (typed, password, urls) => {
  expect(readAddress(typed)).toEqual({ user: 'u', password, urls: urls.split(' ') })
})

it.each([
  ['amqps://u:s3cret@h/vhost', 'HTTP API'],
  ['http://u:s3cret', 'must have the form'],
  ['u:s3cret@', 'must have the form'],
  ['u:s3cret@h:99999', 'must have the form'],
  ['u:p@h?token=s3cret', 'may only have cacertfile'],
  ['', 'must have the form'],
])('%s is refused, and not quoted', (typed, reason) => {
  expect(() => readAddress(typed)).toThrow(reason)
  expect(() => readAddress(typed)).toThrow(/^(?!.*s3cret)/)
})
