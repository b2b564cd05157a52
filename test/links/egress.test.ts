// Who may define a webhook, where links may connect to, and what is shown of their secrets.

import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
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
  expect(await ask('GET', `${path}?secrets=masked`)).toContain('u:********@')
})

it('a policymaker who may not read a secret cannot keep it for a changed link', async () => {
  const ask = await asPolicymaker({ 'management.show_secrets': 'never' })
  await ask('PUT', path, shovelTo('amqp://u:s3cret@127.0.0.1:1'))
  const changed = shovelTo('amqp://u:********@127.0.0.1:2')
  expect(await ask('PUT', `${path}?secrets=masked`, changed)).toContain('Write the secret')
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

/** The address that a socket would get, or why it gets none. Nothing is connected to. */
function judge(host: string, allowed: string[] = [], deniesLoopback = false): Promise<unknown> {
  return new Promise((resolve) =>
    guardedLookup({ host, deniesLoopback }, allowed)(host, { family: 0 }, (error, found) =>
      resolve(error?.message ?? found),
    ),
  ).catch((error) => error.message)
}

const wide = ['0.0.0.0/0', '::/0', '169.0.0.0/8', '100.64.0.0/10', 'fd00::/8']

it.each(['169.254.169.254', '2852039166', '::ffff:a9fe:a9fe', 'fd00:ec2::254', '100.100.100.200'])(
  'the metadata service at %s is refused by default, and within a wider range',
  async (host) => {
    expect(await judge(host)).toContain('metadata service')
    expect(await judge(host, wide)).toContain('metadata service')
  },
)

it('a guarded address is open if it is named itself', async () => {
  const named = [...wide, '169.254.169.254']
  expect(await judge('169.254.169.254', named)).toBe('169.254.169.254')
  expect(await judge('169.254.170.2', named)).toContain('metadata service')
  expect(await judge('localhost', ['127.0.0.0/8'], true)).toBe('127.0.0.1')
  expect(await judge('127.0.0.1', wide)).toBe('127.0.0.1')
})

it.each(['localhost', '127.1.2.3', '2130706433', '0.0.0.0', '::', '::1', '::ffff:7f00:1'])(
  'deny-loopback refuses %s',
  async (host) => {
    expect(await judge(host, [], true)).toContain('may not reach this machine')
    expect(await judge(host, wide, true)).toContain('may not reach this machine')
  },
)

it("a policymaker's links do not reach this machine, whatever the definition says", async () => {
  const server = createServer((socket) => socket.destroy())
  const onConnection = vi.fn()
  await once(server.on('connection', onConnection).listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const at = `u:p@127.0.0.1:${(server.address() as AddressInfo).port}`
  const ask = await asPolicymaker({})
  const open = { 'deny-loopback': false }
  await ask('PUT', path, shovelTo(`amqp://${at}`, open))
  await ask('PUT', '/parameters/mqtt-bridge/%2F/b', { value: { uri: `mqtt://${at}`, topics: '#' } })
  for (const [name, uri] of [
    ['far', `amqp://${at}`],
    ['near', 'amqp://'],
  ])
    await ask('PUT', `/parameters/federation-upstream/%2F/${name}`, { value: { uri } })
  await ask('PUT', '/parameters/federation-upstream-set/%2F/set', {
    value: [
      { upstream: 'far', ...open },
      { upstream: 'near', uri: `amqp://${at}` },
    ],
  })
  await ask('PUT', '/policies/%2F/p', {
    pattern: '^amq.direct$',
    definition: { 'federation-upstream-set': 'set' },
  })
  for (const [list, count] of [
    ['shovels', 1],
    ['mqtt-bridges', 1],
    ['federation-links', 2],
  ]) {
    await eventually(`the ${list} are refused`, async () => {
      return (await ask('GET', `/${list}`)).match(/may not reach this machine/g)?.length === count
    })
  }
  expect(onConnection).not.toHaveBeenCalled()
})
