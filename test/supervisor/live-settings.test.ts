// What operators change on a node while it runs.

import { once } from 'node:events'
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { addAccount, adminOf } from '../support/api-accounts.ts'
import type { Broker } from '../support/broker.ts'
import { printed, startNode } from '../support/broker.ts'
import { Clients } from '../support/clients.ts'
import { runWarren } from '../support/run-warren.ts'
import { eventually, within } from '../support/wait.ts'

const folder = mkdtempSync(join(tmpdir(), 'warren-live-'))
const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
let broker: Broker
let clients: Clients
let node = ''

function configure(...lines: string[]): void {
  const always = [`log.dir = ${folder}`, 'log.file = main', `log.audit.file = ${folder}/audit`]
  writeFileSync(join(folder, 'warren.conf'), [...always, ...lines].join('\n'))
}

const warren = (...args: string[]) => runWarren([...args, '--port', `${broker.portOf('http')}`])
const set = (key: string, value: unknown) =>
  adminOf(clients).put(`${node}/settings/${key}`, { value })
const reload = () => adminOf(clients).post(`${node}/reload`)
const facts = async () => (await adminOf(clients).get(node)).body

beforeAll(async () => {
  configure('node_tags.zone = a')
  broker = await startNode({
    listen: ['http'],
    settings: ['gateways.amqp.isolation=process'],
    env: { WARREN_CONFIG_FILE: join(folder, 'warren.conf') },
  })
  clients = new Clients(broker)
  node = `/nodes/${(await adminOf(clients).get('/overview')).body.node}`
})

afterAll(async () => {
  await clients.close()
  await broker.stop()
  // These lines are written just before the process ends.
  expect(read('main')).toMatch(/stopping: SIGTERM\n.*\] stopped\n$/s)
  rmSync(folder, { recursive: true })
})

test('the API shows the tags and the log files of the node', async () => {
  expect((await adminOf(clients).get('/overview')).body.node_tags).toEqual({ zone: 'a' })
  expect((await warren('log_location', '-q')).out).toBe(`${folder}/main\n`)
})

test.each([
  ['set_vm_memory_high_watermark 0', 'set_vm_memory_high_watermark absolute 3GB', 'mem_limit', 3e9],
  ['set_disk_free_limit 9000TB', 'set_disk_free_limit mem_relative 0', 'disk_free_limit', 0],
])('%s blocks publishers, and %s lets them go on', async (block, unblock, field, limit) => {
  const connection = await clients.connect()
  const channel = await clients.confirmChannel(connection)
  const [blocked, unblocked] = [once(connection, 'blocked'), once(connection, 'unblocked')]
  expect(await warren(...block.split(' '))).toMatchObject({ code: 0, err: '' })
  await eventually('the alarm is raised', async () => {
    const { mem_alarm, disk_free_alarm } = await facts()
    return mem_alarm || disk_free_alarm
  })
  channel.publish('amq.fanout', '', Buffer.from('held'))
  await within('the publisher is blocked', blocked)
  expect(await warren(...unblock.split(' '))).toMatchObject({ code: 0, err: '' })
  await within('it goes on', Promise.all([unblocked, channel.waitForConfirms()]))
  expect((await facts())[field]).toBe(limit)
})

test('set_log_level holds for a gateway in another process, and is audited', async () => {
  expect((await warren('set_log_level', 'error')).code).toBe(0)
  await clients.connect({}, { clientProperties: { connection_name: 'unheard' } })
  await expect(clients.connect({ user: 'stranger', password: 'x' })).rejects.toThrow()
  await printed(broker, "login refused: user 'stranger'")
  await set('log.level', 'info')
  await clients.connect({}, { clientProperties: { connection_name: 'loud' } })
  await eventually('the login is logged', () => read('main').includes('loud'))
  expect(read('main')).not.toContain('unheard')
  expect(read('audit')).toMatch(/settings\/:key".*"value":"error".*"key":"log.level"/)
})

test('only administrators change anything, and only to what makes sense', async () => {
  const { api } = await addAccount(clients, 'monitoring,policymaker')
  const refused = [
    await api.put(`${node}/settings/log.level`, { value: 'none' }),
    await api.post(`${node}/reload`),
    await api.post(`${node}/reopen-logs`),
    await adminOf(clients).post('/nodes/other/reload'),
    await set('log.file', 'other'),
    await set('log.level', 'loud'),
    await set('vm_memory_high_watermark.relative', 1.5),
    await set('vm_memory_high_watermark.absolute', 0),
    await set('disk_free_limit.absolute', {}),
  ]
  expect(refused.map(({ status }) => status)).toEqual([401, 401, 401, 404, 400, 400, 400, 400, 400])
  expect(refused[6]?.body.reason).toContain('expected a number from 0 to 1')
  expect((await warren('set_disk_free_limit', '1GB', '2')).code).toBe(64)
})

test('a reload tells what it has applied, what needs a restart, and what it has kept', async () => {
  await set('vm_memory_high_watermark.absolute', '3GB')
  configure('disk_free_limit.absolute = 1MB', 'heartbeat = 5', 'default_pass = hush')
  const { out } = await warren('reload_config')
  expect(out).toMatch(/Applied\n\n.*disk_free_limit.absolute = 1000000\n.*Needs a restart/s)
  expect(out).toMatch(/Needs a restart\n\nheartbeat\ndefault_pass\n/)
  expect(out).toMatch(/Kept.*vm_memory_high_watermark.absolute = 3000000000/s)
  expect(out + read('main')).not.toContain('hush')
  expect(await facts()).toMatchObject({ disk_free_limit: 1e6, mem_limit: 3e9 })
  expect((await adminOf(clients).get('/overview')).body.node_tags).toEqual({})
  expect((await reload()).body).toMatchObject({
    applied: [],
    needs_restart: ['heartbeat', 'default_pass'],
  })
})

test('a file with a mistake changes nothing', async () => {
  const { disk_free_limit } = await facts()
  configure('disk_free_limit.absolute = 2MB', 'heartbeat = often')
  const { status, body } = await reload()
  expect([status, body.reason]).toEqual([400, expect.stringMatching(/warren.conf:5: bad value/)])
  expect(await facts()).toMatchObject({ disk_free_limit })
})

test('SIGHUP reloads too, and a changed file wins over what was set', async () => {
  configure('vm_memory_high_watermark.absolute = 4GB')
  broker.process?.kill('SIGHUP')
  await eventually('it is applied', async () => (await facts()).mem_limit === 4e9)
  await eventually('it is audited', () => /"signal".*4000000000/.test(read('audit')))
})

test('rotate_logs opens the audit log again', async () => {
  renameSync(join(folder, 'audit'), join(folder, 'audit.1'))
  expect((await warren('rotate_logs')).code).toBe(0)
  await eventually('the request is in the new file', () => read('audit').includes('reopen-logs'))
})
