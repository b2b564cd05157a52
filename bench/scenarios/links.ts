/** Shovels and federation, with their default settings. One scenario has all, so that they share brokers. */

import type { LoadOptions } from '../load/options.ts'
import type { Scenario } from './scenario.ts'

const loads: Readonly<Record<string, Partial<LoadOptions>>> = {
  'local shovel, 16 B': { mode: 'link-local-shovel' },
  'shovel over AMQP 0-9-1, 16 B': { mode: 'link-shovel' },
  'shovel over AMQP 0-9-1, 1 KiB, persistent': {
    mode: 'link-shovel',
    size: 1024,
    persistent: true,
  },
  'federated exchange with its publisher, 16 B': { mode: 'link-federated-exchange' },
  'federated queue with its consumer, 16 B': { mode: 'link-federated-queue' },
}

export const linkScenarios: readonly Scenario[] = [
  {
    name: 'links',
    http: true,
    metrics: Object.keys(loads).map((title) => ({
      id: title,
      title,
      unit: 'msg/s',
      better: 'more',
      target: { of: 'ratio', atLeast: 5 },
    })),
    run: async ({ comparesBuilds, first, load, quick }) => {
      // Each broker gets as many messages as keep it busy for about a second.
      const count = (first || comparesBuilds) && !quick ? 500_000 : 20_000
      const rates: Record<string, number> = {}
      for (const [title, options] of Object.entries(loads)) {
        const messages = options.persistent ? count / 4 : count
        rates[title] = (await load({ ...options, messages })).deliveredPerS
      }
      return rates
    },
  },
]
