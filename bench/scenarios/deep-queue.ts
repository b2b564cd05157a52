/** Backlogs: 5 million messages one way and back, backlogs far beyond memory, and those of large messages. */

import type { LoadOptions } from '../load/options.ts'
import type { DeepRun, Measurement, Metric, Scenario, ScenarioContext } from './scenario.ts'

const load = { persistent: true, confirm: 1000, ack: '100', prefetch: 1000 } as const
const smallBudget = {
  label: 'Warren, 1 MiB a queue',
  args: ['--set', 'queue_memory_budget=1MiB', '--set', 'shards=1'],
} as const
/** Samples (of a quarter of a second) in a window of which the slowest counts. */
const windowSamples = 8

export const deepQueueScenarios: readonly Scenario[] = [
  {
    name: 'deep-queue',
    once: true,
    metrics: metricsOf('5 M x 16 B'),
    run: (context) => run(context, { size: 16, messages: 5_000_000 }),
  },
  beyondMemory('beyond-memory-16b', '20 M x 16 B, 1 MiB in memory', { messages: 20_000_000 }),
  beyondMemory('beyond-memory-64kib', '200 k x 64 KiB, 1 MiB in memory', {
    size: 64 * 1024,
    messages: 200_000,
    // Messages of 64 MiB in flight would be memory that says nothing of the backlog.
    confirm: 100,
    ack: '10',
    prefetch: 100,
  }),
  ...['classic', 'quorum'].flatMap((queueType) => [
    largeMessages('200kb', '5000 x 200 KB', { queueType, size: 200_000, messages: 5000 }),
    largeMessages('15mb', '60 x 15 MB', { queueType, size: 15_000_000, messages: 60 }),
  ]),
]

function largeMessages(name: string, title: string, options: Partial<LoadOptions>): Scenario {
  return {
    name: `large-backlog-${name}-${options.queueType}`,
    metrics: metricsOf(`${title}, ${options.queueType}`).filter(({ id }) => id !== 'steady'),
    run: (context) => run(context, { ...options, confirm: 4, ack: '1', prefetch: 4 }),
  }
}

function beyondMemory(name: string, title: string, options: Partial<LoadOptions>): Scenario {
  return {
    name,
    once: true,
    variants: [smallBudget],
    metrics: metricsOf(title),
    run: (context) => run(context, options),
  }
}

function metricsOf(title: string): readonly Metric[] {
  return [
    { id: 'publish', title: `${title}: publish`, unit: 'msg/s', better: 'more' },
    { id: 'drain', title: `${title}: drain`, unit: 'msg/s', better: 'more' },
    { id: 'memory', title: `${title}: most memory`, unit: 'MB', better: 'less' },
    {
      id: 'steady',
      title: `${title}: slowest 2 s of publishing, of its mean`,
      unit: 'x',
      better: 'more',
    },
  ]
}

async function run(context: ScenarioContext, options: Partial<LoadOptions>): Promise<Measurement> {
  const messages = options.messages ?? 0
  const count = context.quick ? Math.ceil(messages / 200) : messages
  const deep = await context.deep({ ...load, ...options, messages: count })
  const { result } = deep
  return {
    publish: result.publishedPerS,
    drain: result.deliveredPerS,
    memory: Math.max(...deep.samples.map(({ megabytes }) => megabytes ?? Number.NaN)),
    steady: slowestOf(deep) / result.publishedPerS,
  }
}

/** The lowest rate of publishing over any window; the first is warm-up. */
function slowestOf({ samples, result }: DeepRun): number {
  const published = samples.filter(({ phase }) => phase === 'publish')
  let slowest = result.publishedPerS
  for (let i = 2 * windowSamples; i < published.length; i++) {
    const from = published[i - windowSamples]
    const to = published[i]
    if (from === undefined || to === undefined) continue
    slowest = Math.min(slowest, (to.done - from.done) / (to.seconds - from.seconds))
  }
  return slowest
}
