/**
 * Persistent messages: what comes back after a crash, confirmed when it does. Warren confirms after the
 * sync; RabbitMQ's classic queues write and confirm before it, its quorum queues sync. Both are measured.
 */

import type { LoadOptions } from '../load/options.ts'
import { tenPairs } from './many-queues.ts'
import type { Scenario, ScenarioContext } from './scenario.ts'
import { cost } from './scenario.ts'

const queueTypes = ['classic', 'quorum']
const durable = { persistent: true, confirm: 1000 } as const
const consumed = { ack: '100', prefetch: 1000 } as const
/** A queue that only grows. */
const alone = { consumers: 0 } as const

export const persistentScenarios: readonly Scenario[] = [
  ...rates('persistent-16b', '16 B, 1:1, confirms and acks', { ...durable, ...consumed }),
  ...rates('persistent-16b-publish', '16 B, publish only, confirms', { ...durable, ...alone }),
  ...rates('persistent-1kib', '1 KiB, 1:1, confirms and acks', {
    ...durable,
    ...consumed,
    size: 1024,
  }),
  ...rates('persistent-1kib-publish', '1 KiB, publish only, confirms', {
    ...durable,
    ...alone,
    size: 1024,
  }),
  ...rates('persistent-ten-queues', '16 B, 10:10 on 10 queues, confirms and acks', {
    ...durable,
    ...consumed,
    ...tenPairs,
  }),
  ...rates('persistent-ten-queues-1kib', '1 KiB, 10:10 on 10 queues, confirms and acks', {
    ...durable,
    ...consumed,
    ...tenPairs,
    size: 1024,
  }),
  ...confirmTimes('persistent-one-by-one', '16 B, each confirm awaited', consumed),
  ...confirmTimes('persistent-one-by-one-publish', '16 B, publish only, each awaited', alone),
  ...confirmTimes('persistent-one-by-one-1kib', '1 KiB, each confirm awaited', {
    ...consumed,
    size: 1024,
  }),
  {
    name: 'persistent-to-transient',
    metrics: [16, 1024].map((size) => ({
      id: `share${size}`,
      title: `${size === 16 ? '16 B' : '1 KiB'} persistent, of the rate of transient ones`,
      unit: 'x',
      better: 'more',
    })),
    run: async (context) => ({
      share16: await share(context, 16),
      share1024: await share(context, 1024),
    }),
  },
]

function rates(name: string, title: string, options: Partial<LoadOptions>): Scenario[] {
  return queueTypes.map((queueType) => ({
    name: `${name}-${queueType}`,
    metrics: [
      { id: 'rate', title: `persistent ${title}; ${queueType}`, unit: 'msg/s', better: 'more' },
    ],
    run: async ({ load }) => {
      const { confirmedPerS, deliveredPerS } = await load({ ...options, queueType })
      return { rate: options.consumers === 0 ? confirmedPerS : deliveredPerS }
    },
  }))
}

/** How long a confirm takes when nothing else is under way. */
function confirmTimes(name: string, title: string, options: Partial<LoadOptions>): Scenario[] {
  return queueTypes.map((queueType) => ({
    name: `${name}-${queueType}`,
    metrics: ['p50', 'p99'].map((id) => cost(id, `${id} ${title}; ${queueType}`, 'us')),
    run: async ({ load }) => {
      const { confirmUs } = await load({ ...options, queueType, persistent: true, confirm: 1 })
      return { p50: confirmUs?.p50 ?? Number.NaN, p99: confirmUs?.p99 ?? Number.NaN }
    },
  }))
}

/** Persistent against transient messages of one broker, in turns of a few. */
async function share(context: ScenarioContext, size: number): Promise<number> {
  let persistent = 0
  let transient = 0
  for (let turn = 0; turn < 3; turn++) {
    const options = { ...consumed, confirm: 1000, size }
    transient += (await context.load(options)).deliveredPerS
    persistent += (await context.load({ ...options, persistent: true })).deliveredPerS
  }
  return persistent / transient
}
