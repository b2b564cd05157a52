/** What the loads with real client libraries have in common. */

import type { ChannelModel } from 'amqplib'
import { connect } from 'amqplib'
import type { Histogram } from './histogram.ts'
import type { LoadOptions } from './options.ts'

/** What is going on: rounds that are done, and how long each took. */
export type Work = {
  running: boolean
  rounds: number
  /** There can be no more rounds than this, since each takes a message from a backlog. */
  stock: number
  readonly times: Histogram
}

/** Declares what it needs, and gives what is to be measured. */
export type Task = (
  options: LoadOptions,
  connection: ChannelModel,
  work: Work,
) => Promise<() => Promise<void>>

export function open(options: LoadOptions): Promise<ChannelModel> {
  const { host: hostname, noDelay, password, port, tls, tlsPort, user: username, vhost } = options
  const login = { hostname, username, password, vhost }
  return tls
    ? connect(
        { ...login, protocol: 'amqps', port: tlsPort },
        { noDelay, rejectUnauthorized: false },
      )
    : connect({ ...login, port }, { noDelay })
}

/**
 * Makes a backlog of about `messages` messages with `fill`, which adds some and returns their number. It ends
 * sooner with a slow broker, which needs fewer.
 */
export async function stockUp(
  { messages, seconds, warmup }: LoadOptions,
  work: Work,
  fill: () => Promise<number>,
): Promise<void> {
  const until = performance.now() + (warmup + seconds) * 1000
  work.stock = 0
  while (work.stock < messages && performance.now() < until) work.stock += await fill()
}

export function finished(work: Work, startedAt: number): void {
  work.rounds++
  work.times.record((performance.now() - startedAt) * 1000)
}

/** Keeps a publisher from running away from its consumer, since a growing backlog would be another load. */
export class Lead {
  #ahead = 0
  #onCaughtUp = (): void => {}

  sent(count: number): void {
    this.#ahead += count
  }

  received(): void {
    this.#ahead--
    this.#onCaughtUp()
  }

  /** Resolves when at most `count` messages are on their way. */
  async atMost(count: number): Promise<void> {
    if (this.#ahead <= count) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onCaughtUp = () => this.#ahead <= count && resolve()
    await promise
  }
}
