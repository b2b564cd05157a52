/** A thousand queues have their backlog on disk, mixed in the same files. The client is amqplib. */

import type { ConfirmChannel } from 'amqplib'
import { connect } from 'amqplib'
import type { Scenario, ScenarioContext } from './scenario.ts'
import { cost } from './scenario.ts'

const queues = Array.from({ length: 1000 }, (_, i) => `backlog-${i}`)
const body = Buffer.alloc(2000)

export const manyBacklogsScenarios: readonly Scenario[] = [
  manyBacklogs('many-backlogs-apart', '100 k x 2 KB to one of 1000 queues', 1),
  manyBacklogs('many-backlogs-shared', '100 k x 2 KB to two of 1000 queues', 2),
]

function manyBacklogs(name: string, title: string, queuesEach: 1 | 2): Scenario {
  return {
    name,
    metrics: [
      cost('fill', `${title}: publish`, 's'),
      cost('drain', `${title}: drain after a kill`, 's'),
    ],
    run: async (context) => {
      if (!context.first && !context.comparesBuilds) return {}
      const rounds = context.quick ? 2 : 100
      await secondsOf(context, (channel) =>
        Promise.all(queues.map((queue) => channel.assertQueue(queue))),
      )
      const fill = await secondsOf(context, async (channel) => {
        for (let round = 1; round <= rounds; round++) {
          for (const [i, queue] of queues.entries()) {
            const second = queuesEach === 2 && { CC: queues.at(i - round) as string }
            channel.sendToQueue(queue, body, { persistent: true, ...second })
          }
          await channel.waitForConfirms()
        }
      })
      await context.restart()
      const drain = await secondsOf(context, (channel) =>
        consume(channel, rounds * queues.length * queuesEach),
      )
      return { fill, drain }
    },
  }
}

function consume(channel: ConfirmChannel, count: number): Promise<void> {
  let left = count
  return new Promise((resolve, reject) => {
    const onMessage = (): void => {
      if (--left === 0) resolve()
    }
    for (const queue of queues) channel.consume(queue, onMessage, { noAck: true }).catch(reject)
  })
}

async function secondsOf(
  context: ScenarioContext,
  work: (channel: ConfirmChannel) => Promise<unknown>,
): Promise<number> {
  const connection = await connect(context.url(), { noDelay: true })
  const channel = await connection.createConfirmChannel()
  const since = performance.now()
  await work(channel)
  const seconds = (performance.now() - since) / 1000
  await connection.close()
  return seconds
}
