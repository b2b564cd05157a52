/** The HTTP API and the metrics on a node with many queues: how long they take, and what others notice of it. */

import type { LoadResult } from '../load/result.ts'
import type { Scenario, ScenarioContext } from './scenario.ts'
import { cost } from './scenario.ts'

const overview = '/api/overview'
const firstPage = '/api/queues?page=1'
const perObject = '/metrics/per-object'

/** The queues stay, and RabbitMQ would take an hour to declare them. */
const variants = [{ label: 'Warren', args: [], http: true }] as const

/** Messages a second whose latency tells whether a shard was held up. */
const watchedRate = 1000
/** How often Prometheus asks. */
const scrapeSeconds = 15

export const manyQueuesHttpScenarios: readonly Scenario[] = [
  {
    name: 'http-100k-queues',
    variants,
    once: true,
    metrics: [
      cost('import', 'import of 100 k queues by the HTTP API', 's'),
      cost('overview', `GET ${overview}, 100 k queues`, 'us'),
      cost('page', `GET ${firstPage}, 100 k queues`, 'us'),
      cost('held', 'p50 latency of messages beside these requests: longer by', 'us'),
    ],
    run: async (context) => {
      const imported = await importQueues(context, 100_000)
      const alone = await context.load({ rate: watchedRate, latency: true })
      const [beside] = await Promise.all([
        context.load({ rate: watchedRate, latency: true }),
        context.load({ mode: 'http', path: `${overview},${firstPage}`, concurrency: 1 }),
      ])
      return {
        import: imported.seconds,
        overview: await microseconds(context, overview),
        page: await microseconds(context, firstPage),
        held: Math.max(0, (beside.latencyUs?.p50 ?? 0) - (alone.latencyUs?.p50 ?? 0)),
      }
    },
  },
  {
    name: 'http-scrape',
    variants,
    once: true,
    metrics: [
      cost('scrape', `GET ${perObject}, 10 k queues`, 'us'),
      {
        id: 'share',
        title: '16 B, 1:1, auto-ack, with such a scrape every 15 s, to without',
        unit: 'x',
        better: 'more',
      },
    ],
    run: async (context) => {
      await importQueues(context, 10_000)
      const scrape = await microseconds(context, perObject)
      // What one scrape in 15 s costs is less than two runs differ by, so it is worked out from what
      // scrapes without a pause cost.
      const before = await context.load({})
      const [beside, asked] = await Promise.all([
        context.load({}),
        context.load({ mode: 'http', path: perObject, concurrency: 1 }),
      ])
      const after = await context.load({})
      const share = (2 * beside.deliveredPerS) / (before.deliveredPerS + after.deliveredPerS)
      return { scrape, share: 1 - (1 - share) / (asked.roundsPerS * scrapeSeconds) }
    },
  },
]

function importQueues({ load, quick }: ScenarioContext, queues: number): Promise<LoadResult> {
  return load({ mode: 'http-import', queues: quick ? queues / 100 : queues })
}

/** How long one client waits for an answer. */
async function microseconds({ load }: ScenarioContext, path: string): Promise<number> {
  return 1e6 / (await load({ mode: 'http', path, concurrency: 1 })).roundsPerS
}
