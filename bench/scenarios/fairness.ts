/** Who slows whom: clients that wait for each message or connect beside heavy loads, and a consumer beside its publisher. */

import type { LoadOptions } from '../load/options.ts'
import type { LoadResult } from '../load/result.ts'
import { tenPairs } from './many-queues.ts'
import type { Scenario } from './scenario.ts'
import { cost } from './scenario.ts'

const acks = { ack: '100', prefetch: 1000 } as const
const wide = { exchange: 'fanout', queues: 10_000, confirm: 100 } as const
const purge = { mode: 'scale-purge', messages: 1_000_000 } as const

const rateOfLoad = {
  id: 'rate',
  title: '  rate of the load',
  unit: 'msg/s',
  better: 'more',
} as const

type HeavyLoad = readonly [name: string, what: string, options: Partial<LoadOptions>, tls?: boolean]

export const heavyLoads: readonly HeavyLoad[] = [
  ['16b', 'a publisher of 16 B', {}],
  ['ten', 'ten publishers of 16 B', tenPairs],
  [
    'persistent',
    'persistent 1 KiB with confirms and acks',
    { ...acks, size: 1024, persistent: true, confirm: 1000 },
  ],
  ['huge', 'messages of 8 MiB', { size: 8 * 1024 * 1024, confirm: 2 }],
  ['mqtt', 'an MQTT publisher', { mode: 'mqtt', size: 64 }],
  ['stomp', 'a STOMP publisher', { mode: 'stomp', size: 64 }],
  ['tls', 'a publisher of 16 B over TLS', {}, true],
  ['websocket', 'a STOMP publisher over WebSocket', { mode: 'stomp', web: true, size: 64 }],
  ['amqp10', 'an AMQP 1.0 publisher', { mode: 'amqp10', prefetch: 1000 }],
  ['stream', 'a stream publisher', { mode: 'log' }],
  ['declare', 'declarations over 20 channels', { mode: 'library-declare', concurrency: 20 }],
  ['purge-transient', 'the purge of 1 M messages', purge],
  ['purge-durable', 'the purge of 1 M persistent messages', { ...purge, persistent: true }],
  ['requeue', 'the requeue of 1 M deliveries', { ...purge, mode: 'scale-requeue' }],
  ['commit', 'the commit of 200 k messages', { mode: 'scale-commit', messages: 200_000 }],
  ['fan-out', 'a fan-out to 10 k queues', { ...wide, consumers: 0 }],
  [
    'broadcast',
    'a fan-out to 10 k connections',
    { ...wide, consumers: 10_000, confirm: 0, rate: 2 },
  ],
  [
    'large-broadcast',
    'a fan-out of 1 MB to 200 connections',
    { ...wide, queues: 200, consumers: 200, size: 1_000_000, confirm: 0, rate: 1 },
  ],
  [
    'medium-broadcast',
    'a fan-out of 8 KB to 1500 connections',
    { ...wide, queues: 1500, consumers: 1500, size: 8000, confirm: 0, rate: 2 },
  ],
  [
    'readers',
    '100 readers of a stream',
    { mode: 'log', consumers: 100, size: 1024, confirm: 1000 },
  ],
  [
    'medium-devices',
    'MQTT of 8 KB to 1500 subscribers',
    { mode: 'mqtt', consumers: 1500, size: 8000, confirm: 1 },
  ],
  ['devices', 'MQTT QoS 0 to 10 k subscribers', { mode: 'mqtt', consumers: 10_000, confirm: 200 }],
  ['idle', '10 k idle connections', { mode: 'scale-connections', consumers: 10_000 }],
  ['storm', '5000 clients that reconnect', { mode: 'scale-storm', consumers: 5000 }],
]

export const fairnessScenarios: readonly Scenario[] = [
  {
    name: 'fair-consumer',
    metrics: [
      {
        id: 'rate',
        title: 'consumer with acks beside a publisher at full speed',
        unit: 'msg/s',
        better: 'more',
      },
      { id: 'published', title: 'that publisher', unit: 'msg/s', better: 'more' },
      {
        id: 'share',
        title: 'that consumer, to its rate alone',
        unit: 'x',
        better: 'more',
      },
      cost('wait', 'time to consume what waits at the end', 'us'),
    ],
    run: async ({ load }) => {
      const { backlog, deliveredPerS: rate, publishedPerS: published } = await load(acks)
      const alone = await load({ ...acks, mode: 'deep', confirm: 1000, messages: Math.ceil(rate) })
      return { rate, published, share: rate / alone.deliveredPerS, wait: (backlog / rate) * 1e6 }
    },
  },
  ...heavyLoads.flatMap(beside),
  ...heavyLoads.flatMap((load) =>
    isTask(load[2]) ? [] : [connecting(load, 1), connecting(load, 200)],
  ),
]

/** So many clients keep opening a connection with a channel, and closing it. */
function connecting([name, what, options, tls = false]: HeavyLoad, clients: number): Scenario {
  return {
    name: `connecting-${clients}-${name}`,
    ...(tls ? { variants: [{ label: 'Warren', args: [], tls }] } : {}),
    metrics: [
      {
        id: 'connections',
        title: `connections, ${clients} at a time, beside ${what}`,
        unit: 'rounds/s',
        better: 'more',
      },
      rateOfLoad,
    ],
    run: async ({ load }) => {
      const [result, { roundsPerS }] = await Promise.all([
        load(options),
        load({ mode: 'connection-churn', concurrency: clients }),
      ])
      return { connections: roundsPerS, rate: rateOf(result) }
    },
  }
}

/** Such a load ends when its work is done, and has no rate. */
function isTask({ mode }: Partial<LoadOptions>): boolean {
  return mode?.startsWith('scale') === true
}

function rateOf(result: LoadResult): number {
  return result.deliveredPerS || result.roundsPerS || result.publishedPerS
}

/**
 * `apart-NAME` is the control of `beside-NAME`: the bystander has a second broker to itself, so it shares
 * only the machine with the load.
 */
function beside([name, what, options, tls = false]: HeavyLoad): Scenario[] {
  return [false, true].map((apart) => ({
    name: `${apart ? 'apart' : 'beside'}-${name}`,
    variants: [{ label: 'Warren', args: [], tls }],
    metrics: [
      apart
        ? cost('mean', `round trip apart from ${what}: mean, to alone`, 'x')
        : cost('mean', `round trip beside ${what}: mean, to alone`, 'x'),
      cost('p99', '  p99', 'us'),
      cost('p99Alone', '  p99 alone', 'us'),
      cost('max', '  longest', 'us'),
      isTask(options) ? cost('seconds', '  the load took', 's') : rateOfLoad,
    ],
    run: async ({ withBystander }) => {
      const { alone, beside, result } = await withBystander(options, apart)
      return {
        mean: beside.mean / alone.mean,
        p99: beside.p99,
        p99Alone: alone.p99,
        max: beside.max,
        seconds: result.seconds,
        rate: rateOf(result),
      }
    },
  }))
}
