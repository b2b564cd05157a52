/** What many queues, many connections and many slow readers cost. Each scenario gets a fresh broker. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Scenario } from './scenario.ts'
import { cost, watched } from './scenario.ts'

const fresh = { variants: [{ label: 'Warren', args: [] }], once: true } as const
const consumer = { ack: 'single', prefetch: 10 } as const

export const scaleScenarios: readonly Scenario[] = [
  {
    ...fresh,
    name: 'scale-queues',
    metrics: [
      cost('start', '100 k durable queues with a binding each: kill to ready', 's'),
      cost('memory', 'resident memory for each of them', 'KB'),
    ],
    run: async ({ load, megabytes, quick, restart }) => {
      const queues = quick ? 2000 : 100_000
      const before = megabytes()
      await load({ mode: 'scale-queues', queues, brokerPid: 0 })
      const start = await restart()
      await sleep(1000)
      return { start, memory: ((megabytes() - before) * 1024) / queues }
    },
  },
  {
    ...fresh,
    name: 'scale-connections',
    metrics: [cost('memory', '10 k connections with a consumer: resident memory for each', 'KB')],
    run: async (context) => {
      const consumers = context.quick ? 500 : 10_000
      const before = context.megabytes()
      const { peak } = await watched(context, { mode: 'scale-connections', consumers, ...consumer })
      return { memory: ((peak - before) * 1024) / consumers }
    },
  },
  {
    ...fresh,
    name: 'scale-storm',
    metrics: [cost('time', '5000 clients reconnect at once: until all consume again', 's')],
    run: async ({ load, quick }) => {
      const { seconds } = await load({
        mode: 'scale-storm',
        consumers: quick ? 200 : 5000,
        ...consumer,
      })
      return { time: seconds }
    },
  },
  ...[10, 200].map(
    (readers): Scenario => ({
      ...fresh,
      name: `scale-slow-readers-${readers}`,
      metrics: [
        cost('memory', `50 x 1 MiB to each of ${readers} clients that do not read: memory`, 'MB'),
      ],
      run: async (context) => {
        const before = context.megabytes()
        const each = { exchange: 'fanout', queues: readers, consumers: readers }
        const { peak } = await watched(context, {
          mode: 'scale-slow-readers',
          ...each,
          messages: 50,
          size: 1024 * 1024,
        })
        return { memory: peak - before }
      },
    }),
  ),
]
