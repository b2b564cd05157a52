/**
 * What ordinary programs feel: they use a client library with its defaults, wait for answers, and hold
 * few unacknowledged messages. No such client keeps a broker busy, so these figures tell of short ways.
 */

import type { LoadOptions } from '../load/options.ts'
import type { Metric, Scenario } from './scenario.ts'

export const libraryScenarios: readonly Scenario[] = [
  waiting('library-reply', 'amqplib, request until reply', { mode: 'library-reply' }),
  waiting('library-confirm', 'amqplib, publish until confirm', { mode: 'library-confirm' }),
  // amqplib writes such a message in two parts, and Nagle's algorithm holds the second one back.
  waiting('library-confirm-5kb', 'amqplib, publish of 5 KB until confirm', {
    mode: 'library-confirm',
    size: 5000,
  }),
  waiting('library-connect', 'amqplib, connect and close', { mode: 'library-connect' }),
  waiting('library-confirm-persistent', 'amqplib, publish until confirm, persistent', {
    mode: 'library-confirm',
    persistent: true,
  }),
  waiting('library-pace', 'amqplib, publish until delivery at 1000 a second', {
    mode: 'library-pace',
    rate: 1000,
  }),
  ...[1, 10, 100].map((prefetch) =>
    counting(
      `library-prefetch-${prefetch}`,
      `amqplib, consume with prefetch ${prefetch}, ack each`,
      {
        mode: 'library-consume',
        prefetch,
        messages: prefetch === 1 ? 80_000 : 300_000,
      },
    ),
  ),
  // The client never waits for a delivery here, so no prefetch limit can give a higher rate.
  counting('library-prefetch-none', 'amqplib, consume without a prefetch limit, ack each', {
    mode: 'library-consume',
    prefetch: 0,
    messages: 500_000,
  }),
  counting('library-declare', 'amqplib, durable queues declared one by one', {
    mode: 'library-declare',
    concurrency: 1,
  }),
  counting('library-declare-20', 'amqplib, durable queues declared over 20 channels', {
    mode: 'library-declare',
    concurrency: 20,
  }),
  counting('library-bind-20', 'amqplib, durable queues bound over 20 channels', {
    mode: 'library-bind',
    concurrency: 20,
  }),
]

/** Each round waits for the one before. */
function waiting(name: string, what: string, options: Partial<LoadOptions>): Scenario {
  const metric = { unit: 'us', better: 'less' } as const
  return {
    name,
    metrics: [
      { id: 'p50', title: `${what}, p50`, ...metric },
      { id: 'p99', title: `${what}, p99`, ...metric },
    ],
    run: async (context) => {
      const { latencyUs } = await context.load(options)
      if (latencyUs === undefined) throw new Error('no round was finished')
      return { p50: latencyUs.p50, p99: latencyUs.p99 }
    },
  }
}

function counting(name: string, title: string, options: Partial<LoadOptions>): Scenario {
  const metric: Metric = { id: 'rate', title, unit: 'rounds/s', better: 'more' }
  return {
    name,
    metrics: [metric],
    run: async (context) => ({ rate: (await context.load(options)).roundsPerS }),
  }
}
