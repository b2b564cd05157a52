// Who may define a webhook, where links may connect to, and what is shown of their secrets.

import { expect, it, onTestFinished } from 'vitest'
import { guardedLookup } from '../../gateways/links/ends/egress.ts'
import { createBroker } from '../support/embedded.ts'
import { eventually } from '../support/wait.ts'

/** Gives a function that asks the HTTP API of a new broker as a policymaker. */
async function asPolicymaker(settings: Record<string, string>) {
  const broker = await createBroker({
    clock: 'running',
    settings: {
      ...settings,
      'default_users.p.password': 'p',
      'default_users.p.tags': 'policymaker',
    },
  })
  onTestFinished(broker.close)
  const headers = { authorization: `Basic ${btoa('p:p')}`, 'content-type': 'application/json' }
  return async (method: string, path: string, body?: object): Promise<string> =>
    (
      await fetch(`${broker.urls.http}/api${path}`, { method, headers, body: JSON.stringify(body) })
    ).text()
}

const path = '/parameters/shovel/%2F/s'
const shovelTo = (uri: string, more = {}): object => ({
  value: { 'src-uri': 'amqp://', 'src-queue': 'q', 'dest-uri': uri, ...more },
})

it('a policymaker defines no webhook while addresses are not limited', async () => {
  const ask = await asPolicymaker({ 'management.show_secrets': 'always' })
  expect(await ask('PUT', path, shovelTo('http://127.0.0.1:1'))).toContain('Only administrators')
  await ask('PUT', path, shovelTo('amqp://u:s3cret@127.0.0.1:1'))
  expect(await ask('GET', '/parameters')).toContain('s3cret')
})

it('no link connects outside of links.allowed_addresses', async () => {
  const ask = await asPolicymaker({
    'links.allowed_addresses.1': '127.0.0.2',
    'management.show_secrets': 'never',
  })
  await ask('PUT', '/queues/%2F/q', { durable: true })
  await ask('POST', '/exchanges/%2F/amq.default/publish', {
    routing_key: 'q',
    payload: '',
    payload_encoding: 'string',
    properties: {},
  })
  const secrets = { 'dest-secret': ['s3cret'.repeat(3)], 'dest-headers': { a: 's3cret' } }
  for (const [start, more] of [
    ['amqp://u:s3cret', {}],
    ['http://s3cret', secrets],
  ] as const) {
    for (const host of ['localhost', '127.0.0.1']) {
      expect(await ask('PUT', path, shovelTo(`${start}@${host}:1?password=s3cret`, more))).toBe('')
      await eventually('the link is refused', async () =>
        (await ask('GET', '/shovels')).includes(`${host} is not in links.allowed`),
      )
      expect(await ask('GET', path)).not.toContain('s3cret')
    }
  }
})

it('the metadata service of a cloud is refused by default, however it is written', async () => {
  for (const host of ['169.254.169.254', '::ffff:a9fe:a9fe', 'fd00:ec2::254'])
    expect(() => guardedLookup(host, [])).toThrow()
  const lookUp = (host: string, ...allowed: string[]) =>
    new Promise((resolve) =>
      guardedLookup(host, allowed)(host, {}, (error, found) => resolve(error?.message ?? found)),
    )
  expect(await lookUp('2852039166')).toContain('is not in')
  expect(await lookUp('localhost', '127.0.0.0/8')).toBe('127.0.0.1')
})
