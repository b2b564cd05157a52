/**
 * A client that has nothing to do with a load, and notes how much it is slowed by it. With amqplib, it
 * publishes a message to its own queue, waits for the delivery, and does so again.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'amqplib'
import type { Target } from '../load/connection.ts'
import type { Percentiles } from '../load/histogram.ts'
import { Histogram } from '../load/histogram.ts'
import type { LoadResult } from '../load/result.ts'

/** Round trips of the bystander, in microseconds. */
export type RoundTrips = Percentiles & { readonly mean: number }

export type BystanderRun = {
  readonly result: LoadResult
  readonly alone: RoundTrips
  /** During the measured time of the load. */
  readonly beside: RoundTrips
}

const REST_MS = 300
const ALONE_MS = 400

export async function runBystander(
  target: Target,
  load: () => Promise<LoadResult>,
): Promise<BystanderRun> {
  const { host: hostname, password, port, user: username, vhost } = target
  const connection = await connect({ hostname, port, username, password, vhost }, { noDelay: true })
  connection.on('error', () => {})
  const channel = await connection.createChannel()
  const { queue } = await channel.assertQueue('', { exclusive: true })
  const body = Buffer.alloc(16)
  const sentAt: number[] = []
  let running = true
  const send = (): void => {
    sentAt.push(now())
    if (running) channel.sendToQueue(queue, body)
  }
  try {
    await channel.consume(queue, send, { noAck: true })
    send()
    await sleep(REST_MS)
    const result = await load()
    const { endedAt = now(), seconds } = result
    // Before the load, the code of both sides is not compiled yet, which would flatter the ratio.
    await sleep(REST_MS + ALONE_MS)
    const alone = roundTrips(sentAt, now() - ALONE_MS, now())
    return { result, alone, beside: roundTrips(sentAt, endedAt - seconds * 1000, endedAt) }
  } finally {
    running = false
    await connection.close()
  }
}

/** Each round trip lasts from one of the times to the next. Those count that overlap [from, to]. */
function roundTrips(times: readonly number[], from: number, to: number): RoundTrips {
  const histogram = new Histogram()
  let sum = 0
  for (const [i, end] of times.entries()) {
    const start = times[i - 1]
    if (start === undefined || end < from || start > to) continue
    histogram.record((end - start) * 1000)
    sum += (end - start) * 1000
  }
  return { ...histogram.summary(), mean: sum / histogram.count }
}

function now(): number {
  return performance.timeOrigin + performance.now()
}
