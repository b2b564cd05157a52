/** Shovels and federation, with their default settings. */

import type { LoadOptions } from '../load/options.ts'
import type { Scenario } from './scenario.ts'

const loads: readonly (readonly [name: string, title: string, options: Partial<LoadOptions>])[] = [
  ['local-shovel', 'local shovel, 16 B', { mode: 'link-local-shovel' }],
  ['shovel', 'shovel over AMQP 0-9-1, 16 B', { mode: 'link-shovel' }],
  [
    'shovel-1kib',
    'shovel over AMQP 0-9-1, persistent 1 KiB',
    { mode: 'link-shovel', size: 1024, persistent: true },
  ],
  ['exchange', 'federated exchange with its publisher, 16 B', { mode: 'link-federated-exchange' }],
  ['queue', 'federated queue with its consumer, 16 B', { mode: 'link-federated-queue' }],
]

export const linkScenarios: readonly Scenario[] = loads.map(([name, title, options]) => ({
  name: `link-${name}`,
  metrics: [{ id: 'rate', title, unit: 'msg/s', better: 'more' }],
  run: async ({ load, ownMax, quick }) => {
    // Each broker gets as many messages as keep it busy for about a second.
    const count = quick ? 0 : Math.round((await ownMax()) / (options.persistent ? 16 : 4))
    return { rate: (await load({ ...options, messages: Math.max(15_000, count) })).deliveredPerS }
  },
}))
