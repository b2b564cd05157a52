/** The HTTP API and the metrics for Prometheus: how fast they answer, and what that costs the messages. */

import type { LoadOptions } from '../load/options.ts'
import type { Scenario } from './scenario.ts'

const overview = '/api/overview'
const queues = '/api/queues?page=1'
const metrics = '/metrics'

/** Seconds; the requests begin within it and go on for longer than the messages. */
const messageWarmup = 1

export const httpScenarios: readonly Scenario[] = [
  requests('http-overview', `GET ${overview}, 8 connections`, { path: overview }),
  requests('http-queues', `GET ${queues}, 1000 queues, 8 connections`, {
    path: queues,
    queues: 1000,
  }),
  requests('http-metrics', `GET ${metrics}, 8 connections`, { path: metrics }),
  {
    name: 'http-beside-messages',
    metrics: [
      {
        id: 'share',
        title: '16 B, 1:1, auto-ack, while three clients ask for these, to without them',
        unit: 'x',
        better: 'more',
      },
      { id: 'rate', title: 'answers to those three clients', unit: 'req/s', better: 'more' },
    ],
    run: async ({ load }) => {
      const stream = { warmup: messageWarmup }
      // Without requests before and after: what changes in the machine meanwhile counts half for each.
      const before = await load(stream)
      const [beside, asked] = await Promise.all([
        load(stream),
        load({
          mode: 'http',
          path: [overview, queues, metrics].join(','),
          concurrency: 1,
          warmup: messageWarmup,
          seconds: before.seconds + 1,
        }),
      ])
      const after = await load(stream)
      return {
        share: (2 * beside.deliveredPerS) / (before.deliveredPerS + after.deliveredPerS),
        rate: asked.roundsPerS,
      }
    },
  },
]

function requests(name: string, title: string, options: Partial<LoadOptions>): Scenario {
  return {
    name,
    metrics: [{ id: 'rate', title, unit: 'req/s', better: 'more' }],
    run: async ({ load }) => ({ rate: (await load({ mode: 'http', ...options })).roundsPerS }),
  }
}
