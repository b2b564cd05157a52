import { expect, test } from 'vitest'
import { configOf } from '../../../../core/embedded/settings.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import type { Machine } from '../../../../core/node/config/thread-defaults.ts'
import { threadDefaults } from '../../../../core/node/config/thread-defaults.ts'

const gibibyte = 2 ** 30
const large: Machine = { cores: 16, watermarkBytes: 64 * gibibyte, platform: 'linux' }

function defaults(machine: Partial<Machine>, ...set: string[]): ReturnType<typeof threadDefaults> {
  return threadDefaults({ ...large, ...machine }, loadConfig({ env: {}, set }).config)
}

/** AMQP threads, shards, and threads for each other protocol. */
function counts(machine: Partial<Machine>, ...set: string[]): number[] {
  const found = defaults(machine, ...set)
  return [found['gateways.amqp.workers'], found.shards, found['gateways.mqtt.workers']].map(Number)
}

test.each([
  [1, [1, 1, 0]],
  [2, [1, 1, 0]],
  [3, [1, 1, 0]],
  [4, [2, 2, 0]],
  [8, [4, 3, 1]],
  [16, [8, 6, 1]],
  [32, [16, 8, 1]],
  [192, [16, 8, 1]],
])('%i cores get the threads %j', (cores, expected) => {
  expect(counts({ cores })).toEqual(expected)
})

test.each([
  [0.25, [1, 1, 0]],
  [0.5, [1, 1, 0]],
  [1, [2, 2, 1]],
  [2, [4, 4, 1]],
  [4, [9, 8, 1]],
])('a container of %d GiB on 64 cores gets the threads %j', (size, expected) => {
  expect(counts({ cores: 64, watermarkBytes: 0.6 * size * gibibyte })).toEqual(expected)
})

test('the first shard shares a thread on up to two cores, and one core does not poll', () => {
  const [one, two, three] = [1, 2, 3].map((cores) => defaults({ cores }))
  expect(one).toMatchObject({ shard_thread: 'shared', 'gateways.busy_poll_us': '0' })
  expect(two?.shard_thread).toBe('shared')
  expect(two).not.toHaveProperty(['gateways.busy_poll_us'])
  expect(three?.shard_thread).toBe('own')
})

test.each([
  [['max_connections_per_address=100']],
  [['gateways.amqp.isolation=process']],
  [['listeners.tcp.a=5672', 'listeners.tcp.b=127.0.0.1:0']],
])('AMQP has one thread with %j', (set) => {
  expect(counts({}, ...set)).toEqual([1, 6, 1])
})

test.each([
  [2, 64, [1, 1, 0]],
  [4, 64, [2, 2, 0]],
  [32, 64, [2, 8, 1]],
  [32, 4, [2, 8, 0]],
  [32, 1, [1, 2, 0]],
])('a cluster node with %i cores and %i GiB gets fewer gateways: %j', (cores, size, expected) => {
  const set = ['cluster.nodes=a@a,b@b,c@c', `cluster.secret=${'x'.repeat(32)}`]
  expect(counts({ cores, watermarkBytes: 0.6 * size * gibibyte }, ...set)).toEqual(expected)
})

test.each(['darwin', 'win32'])('AMQP has one thread on %s', (platform) => {
  expect(counts({ platform })).toEqual([1, 6, 1])
})

test('a broker for tests has one thread for AMQP, whatever it is told', () => {
  expect(configOf({ settings: { 'gateways.amqp.workers': 4 } })['gateways.amqp.workers']).toBe(1)
})
