import { describe, expect, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import type { GatewayPlan } from '../../../../core/node/supervisor/gateway-plan.ts'
import {
  describeShardThreads,
  planGateways,
} from '../../../../core/node/supervisor/gateway-plan.ts'
import { amqpOnly } from '../../../support/listeners.ts'

const together = [
  'gateways.amqp.workers=1',
  'shard_thread=own',
  ...['mqtt', 'stomp', 'stream'].map((name) => `gateways.${name}.workers=0`),
]

const thread = { isolation: 'thread', hasShard: false } as const

function plan(set: readonly string[], env: Readonly<Record<string, string>> = {}): GatewayPlan[] {
  return planGateways(loadConfig({ env, set }).config)
}

describe('the gateways of a node', () => {
  test('are one for AMQP, one for HTTP, and one that the others share', () => {
    expect(plan(together)).toEqual([
      { name: 'amqp', services: ['amqp'], ...thread },
      { name: 'mqtt+stomp+stream', services: ['mqtt', 'stomp', 'stream'], ...thread },
      { name: 'http', services: ['http'], ...thread },
    ])
  })

  test('are only that for HTTP on the leader of a cluster, whose shards have threads of their own', () => {
    const cluster = ['cluster.nodes=a@a,b@b,c@c', `cluster.secret=${'x'.repeat(32)}`]
    expect(plan(['shard_thread=shared', ...cluster])).toEqual([
      { name: 'http', services: ['http'], ...thread },
    ])
  })

  test('are one with the first shard if that shares their thread, and one for HTTP', () => {
    const shared = [...together, 'shard_thread=shared']
    const services = ['amqp', 'mqtt', 'stomp', 'stream']
    expect(plan(shared)).toEqual([
      { name: 'amqp+mqtt+stomp+stream', services, isolation: 'thread', hasShard: true },
      { name: 'http', services: ['http'], ...thread },
    ])
    const places = (...set: readonly string[]): string[] =>
      plan([...shared, ...set]).map(({ name, hasShard }) => (hasShard ? `${name} and shard` : name))
    expect(places('gateways.amqp.workers=2', 'gateways.mqtt.workers=1')).toEqual([
      'amqp+stomp+stream and shard',
      'amqp-2',
      'mqtt',
      'http',
    ])
    expect(places('gateways.shared.isolation=process')[0]).toBe('amqp and shard')
    // A process has no memory for a shard.
    expect(places('gateways.amqp.isolation=process')).toEqual(['amqp', 'mqtt+stomp+stream', 'http'])
  })

  test('are as many as each protocol is given, threads or processes', () => {
    const set = [...together, 'gateways.amqp.workers=2', 'gateways.mqtt.workers=1']
    expect(plan([...set, 'gateways.stomp.isolation=process']).map(({ name }) => name)).toEqual([
      'amqp',
      'amqp-2',
      'mqtt',
      'stomp',
      'stream',
      'http',
    ])
    const [, other] = plan([...together, 'gateways.shared.isolation=process'])
    expect(other).toMatchObject({ isolation: 'process' })
  })

  test('serve nothing that has no listener', () => {
    expect(plan([], amqpOnly).map(({ name }) => name)).toEqual(['amqp'])
    const set = [...together, 'stomp.listeners.tcp.a=1', 'listeners.tcp=none']
    expect(plan(set, amqpOnly).map(({ name }) => name)).toEqual(['stomp'])
  })
})

test.each([
  ['shards=1', 'shard_thread=shared', 'the shard shares its thread with the gateway for amqp'],
  [
    'shards=3',
    'shard_thread=shared',
    'the first of 3 shards shares its thread with the gateway for amqp',
  ],
  ['shards=1', 'shard_thread=own', 'the shard has a thread of its own'],
  ['shards=3', 'shard_thread=own', 'each of 3 shards has a thread of its own'],
])('with %s and %s, the log says: %s', (shards, thread, text) => {
  const { config } = loadConfig({ env: amqpOnly, set: [shards, thread] })
  expect(describeShardThreads(config)).toBe(text)
})
