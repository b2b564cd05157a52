// Consumers have as many messages as they may have, and acknowledge none.

import { setTimeout } from 'node:timers/promises'
import type { FullConsumer } from '../../../shared/bus/queue-trouble.ts'
import { QueueColumn } from '../../../shared/statistics/columns.ts'
import type { ConnectionFacts } from '../../host/client-facts.ts'
import type { Problem } from './problem.ts'
import type { BackloggedQueue, Watch } from './watch.ts'
import { count, duration, named, waiting } from './words.ts'

/** In a queue that grows. The page then shows it within half a minute, although it asks only every few seconds. */
const growingPatienceMs = 20_000
/** In other queues: work on a message may take long. */
const patienceMs = 300_000
/** A queue where it took longer before gets so many times the longest time. */
const patienceFactor = 3
/** Fewer messages than that come and go in the queue of any slow worker. */
const growthMin = 10
/** A queue that has got nothing for so long has stopped growing. So a batch that a worker begins with is no growth. */
const pauseMs = 15_000
/** Counters have to be watched for so long before they show growth. */
const firstRateMs = 1000

export async function findStuckConsumers(watch: Watch): Promise<Problem[]> {
  await awaitFirstRates(watch)
  const suspects = watch.backlogged(
    0,
    true,
    (backlog) => isGrowing(watch, backlog) || standsStill(backlog, watch.now),
  )
  // One client often has many queues.
  const clients = new Map<string, Promise<ConnectionFacts[]>>()
  const found = suspects.map(async (backlog) => {
    const { fullConsumer: consumer } = await watch.troubleOf(backlog.queue)
    if (consumer === undefined || consumer.idleMs < growingPatienceMs)
      return standsStill(backlog, watch.now) ? [queueProblem(backlog, watch.now)] : []
    const [client] = await clients.getOrInsertComputed(consumer.connection, (connection) =>
      watch.api.clients.read('connection', { connection }),
    )
    const problem = consumerProblem(backlog, consumer, watch.now)
    return [client === undefined ? problem : withClient(problem, backlog, consumer, client)]
  })
  return (await Promise.all(found)).flat()
}

/** Nothing is watched before the first request to the API, and that must not get "all is well" for an answer. */
async function awaitFirstRates(watch: Watch): Promise<void> {
  const leftMs = watch.startedAt + firstRateMs - watch.api.host.now()
  if (leftMs > 0 && watch.backlogged(0, true, isHeldUp).length > 0) await setTimeout(leftMs)
}

function isHeldUp({ ready, unacknowledged }: BackloggedQueue): boolean {
  return unacknowledged > 0 && ready >= growthMin
}

/** It has kept growing since its last delivery, or gains more than a message a second. */
function isGrowing({ api: { statistics }, now }: Watch, backlog: BackloggedQueue): boolean {
  if (!isHeldUp(backlog)) return false
  const { queue, ready, readyThen } = backlog
  if (ready - readyThen >= growthMin) return now - statistics.idleSince(queue) < pauseMs
  return statistics.queueCounters(queue).rate(QueueColumn.ready) > 1
}

function standsStill(backlog: BackloggedQueue, now: number): boolean {
  const { longestMs, since } = backlog
  return now - since >= Math.max(patienceMs, patienceFactor * longestMs)
}

function queueProblem(backlog: BackloggedQueue, now: number): Problem {
  const { consumers, queue, ready, since, unacknowledged } = backlog
  const who = `The ${count(consumers, 'consumer')} of ${named(queue)}`
  const [have, they] = consumers === 1 ? ['has', 'it'] : ['have', 'they']
  const time = duration(now - since)
  if (unacknowledged === 0) {
    return stuck(
      backlog,
      `${who} ${have} taken nothing for ${time}, though ${waiting(ready)}.`,
      'See whether the consumers read from their connections and give credit, and start them again if not.',
    )
  }
  const held = `the ${count(unacknowledged, 'message')} that ${they} ${have}`
  return stuck(
    backlog,
    `${who} ${have} acknowledged nothing for ${time}, and can get no more than ${held}, while ${waiting(ready)}.`,
    'See what the consumers do, and start them again if they hang. Others get their messages then.',
  )
}

function consumerProblem(backlog: BackloggedQueue, consumer: FullConsumer, now: number): Problem {
  const problem = stuck(
    backlog,
    sentenceAbout('A consumer', backlog, consumer),
    'If the client hangs, close its connection: its messages go back to the queue. If it is only slow, start more consumers.',
  )
  return { ...problem, since: Math.round(now - consumer.idleMs) }
}

function withClient(
  problem: Problem,
  backlog: BackloggedQueue,
  consumer: FullConsumer,
  { connectedAt, containerId, givenName, name, user }: ConnectionFacts,
): Problem {
  // A later connection can have the same name.
  const path = `/api/connections/${encodeURIComponent(name)}?connected_at=${connectedAt}`
  return {
    ...problem,
    text: sentenceAbout(
      `Client '${givenName ?? containerId ?? name}' of user '${user}'`,
      backlog,
      consumer,
    ),
    client: { connection: name, user },
    remedy: {
      ...problem.remedy,
      request: { method: 'DELETE', path, label: 'Close its connection' },
    },
    withoutDetails: { text: problem.text },
  }
}

function sentenceAbout(
  who: string,
  { queue, ready }: BackloggedQueue,
  { idleMs, unacked }: FullConsumer,
): string {
  return `${who} holds ${count(unacked, 'message')} of ${named(queue)} and has acknowledged none for ${duration(idleMs)}, while ${waiting(ready)}.`
}

function stuck({ queue, since }: BackloggedQueue, text: string, remedy: string): Problem {
  return {
    code: 'consumers_stuck',
    severity: 'warning',
    text,
    object: { type: 'queue', vhost: queue.vhost.name, name: queue.name },
    since,
    remedy: { text: remedy },
  }
}
