// Definitions files that a broker imports when it starts.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runWarren } from '../support/broker.ts'
import { makeCertificates } from '../support/certificates.ts'
import { Clients, exists } from '../support/clients.ts'
import { freePort } from '../support/free-port.ts'
import { keptData } from '../support/restarts.ts'
import { within } from '../support/wait.ts'

const data = keptData()
let folder = ''

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'warren-files-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

/** A user `name` with the password `name`, and a vhost. */
function access(name: string, vhost: string): object {
  return {
    rabbitmq_version: '4.0.5',
    users: [{ name, password: name, tags: ['administrator'] }],
    vhosts: [{ name: vhost }],
    permissions: [{ user: name, vhost, configure: '.*', write: '.*', read: '.*' }],
  }
}

function queues(...names: readonly string[]): object {
  const declared = { vhost: '/', durable: true, auto_delete: false, arguments: {} }
  return { queues: names.map((name) => ({ ...declared, name })) }
}

function write(name: string, content: unknown): string {
  const path = join(folder, name)
  writeFileSync(path, JSON.stringify(content))
  return path
}

/** Starts a broker, lets `work` use it as guest, and stops it. */
async function during(
  settings: readonly string[],
  work: (clients: Clients) => Promise<void>,
): Promise<string> {
  const broker = await data.start({ settings })
  const clients = new Clients(broker)
  await work(clients)
  await clients.close()
  await broker.stop()
  return broker.process?.output() ?? ''
}

async function expectQueues(clients: Clients, expected: string): Promise<void> {
  let found = ''
  for (const queue of ['a', 'b', 'c']) {
    if (await exists(clients, (channel) => channel.checkQueue(queue))) found += queue
  }
  expect(found).toBe(expected)
}

/** What `warren start` says when it cannot start. */
async function refused(path: string): Promise<string> {
  const port = `listeners.tcp.local=127.0.0.1:${await freePort()}`
  const set = [port, `load_definitions=${path}`].flatMap((each) => ['--set', each])
  const child = runWarren(['start', '--data-dir', join(folder, 'data'), ...set])
  expect(await within('it exits', child.exited)).toMatchObject({ code: 1 })
  return child.output()
}

test('a new broker has the users and vhosts of its definitions, and no others', async () => {
  const path = write('definitions.json', access('app', 'shop'))
  await during([`load_definitions=${path}`], async (clients) => {
    await clients.connect({ user: 'app', password: 'app', vhost: 'shop' })
    await expect(clients.connect()).rejects.toThrow(/ACCESS_REFUSED/)
    const elsewhere = clients.connect({ user: 'app', password: 'app' })
    await expect(elsewhere).rejects.toThrow()
  })
  // Without the setting, nothing is added later.
  await during([], async (clients) => {
    await expect(clients.connect()).rejects.toThrow(/ACCESS_REFUSED/)
  })
})

test('the files of a folder are imported in the order of their names, at every start', async () => {
  write('1-access.json', access('guest', '/'))
  const yaml = [
    '# Made by hand',
    'queues:',
    '  - { vhost: /, name: a }',
    '  - { vhost: /, name: b }',
  ]
  writeFileSync(join(folder, '2-queues.yaml'), yaml.join('\n'))
  const settings = [`load_definitions=${folder}`]
  await during(settings, async (clients) => {
    await expectQueues(clients, 'ab')
    await (await clients.channel()).deleteQueue('a')
  })
  write('3-more.json', queues('c'))
  await during(settings, (clients) => expectQueues(clients, 'abc'))
})

test('definitions that are unchanged can be skipped', async () => {
  const path = write('definitions.json', { ...access('guest', '/'), ...queues('a') })
  const settings = [`load_definitions=${path}`, 'definitions.skip_if_unchanged=true']
  await during(settings, async (clients) => {
    await expectQueues(clients, 'a')
    await (await clients.channel()).deleteQueue('a')
  })
  await during(settings, (clients) => expectQueues(clients, ''))
  write('definitions.json', { ...access('guest', '/'), ...queues('a', 'b') })
  await during(settings, (clients) => expectQueues(clients, 'ab'))
})

test('what exists stays as it is, and the binding of a server-named queue is left out', async () => {
  const quorum = { vhost: '/', name: 'a', arguments: { 'x-queue-type': 'quorum' } }
  const binding = { vhost: '/', source: 'amq.direct', destination_type: 'queue', routing_key: 'k' }
  const bindings = ['a', 'amq.gen-gone'].map((destination) => ({ ...binding, destination }))
  const path = write('definitions.json', { queues: [quorum], bindings })
  await during([], async (clients) => {
    await (await clients.channel()).assertQueue('a', { durable: true })
  })
  const output = await during([`load_definitions=${path}`], async (clients) => {
    const channel = await clients.channel()
    await channel.assertQueue('a', { durable: true, arguments: { 'x-queue-type': 'classic' } })
    channel.publish('amq.direct', 'k', Buffer.from('x'))
    await channel.checkExchange('amq.direct')
    expect(await channel.checkQueue('a')).toMatchObject({ messageCount: 1 })
  })
  expect(output).toMatch(/bindings\[1\] 'amq.direct' is left out/)
})

test('a broker does not start with definitions that it cannot import', async () => {
  const wrong = write('wrong.json', { queues: [{ vhost: '/', name: 'a', durable: 'yes' }] })
  expect(await refused(wrong)).toContain(
    `definitions in ${wrong}: queues[0] 'a': durable should be`,
  )
  writeFileSync(wrong, '{')
  expect(await refused(wrong)).toContain(`definitions in ${wrong}: `)
  expect(await refused(join(folder, 'missing.json'))).toContain('no such file')
  const refusedItem = write('refused.json', {
    ...access('guest', '/'),
    exchanges: [{ vhost: '/', name: 'x', type: 'odd' }],
  })
  expect(await refused(refusedItem)).toMatch(/exchange 'x' in vhost '\/': .*unknown exchange type/)
})

test('a fault in one file keeps all files from being imported, and each fault is named', async () => {
  const binding = { vhost: '/', source: 'amq.direct', destination: 'gone' }
  write('1.json', queues('a'))
  write('2.json', { ...queues('b'), bindings: [binding, { ...binding, destination: 'a' }] })
  write('3.json', { polices: [] })
  await during([], async () => {})
  const error = await data.start({ settings: [`load_definitions=${folder}`] }).catch(String)
  expect(String(error).match(/definitions in .*/g)).toEqual([
    expect.stringMatching(/2\.json: binding .*: no queue 'gone'/),
    expect.stringMatching(/3\.json: there is no list 'polices'/),
  ])
  await during([], (clients) => expectQueues(clients, ''))
})

test('definitions come from a web server whose certificate is checked', async () => {
  const { caFile, remove, serverCertFile, serverKeyFile } = makeCertificates('unused')
  const tls = { cert: readFileSync(serverCertFile), key: readFileSync(serverKeyFile) }
  const server = createServer(tls, (request, response) => {
    if (request.url === '/old') response.writeHead(302, { location: '/new' }).end()
    else response.end(JSON.stringify({ ...access('guest', '/'), ...queues('b') }))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/old`
  try {
    const settings = [`definitions.https.url=${url}`, `definitions.tls.cacertfile=${caFile}`]
    await during(settings, (clients) => expectQueues(clients, 'b'))
    const unknown = data.start({ settings: [`definitions.https.url=${url}`] })
    await expect(unknown).rejects.toThrow(/definitions.https.url: .*certificate/)
  } finally {
    server.close()
    remove()
  }
})
