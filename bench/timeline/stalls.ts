/** The timeline of a bystander beside a load: what its usual and its slow round trips consist of. */

import { runBystander } from '../runner/bystander.ts'
import { runLoad } from '../runner/run-load.ts'
import type { TraceEvent } from './perf.ts'
import { readEvent, sentEvent, trace } from './perf.ts'
import type { Figures, Timeline } from './timeline.ts'
import { add } from './timeline.ts'

const sampleUs = 200
const sampleEvent = `cpu-clock/period=${sampleUs * 1000}/`
const wakeEvent = 'sched:sched_waking'

/** Round trips are sorted by their length, and those between two percentiles are taken together. */
const bands = [
  ['all', 0, 1],
  ['around the p99', 0.985, 0.995],
  ['the slowest 0.5 %', 0.995, 1],
] as const

/** The first pattern that matches the address and the function of a sample says what the thread was doing. */
const activities = [
  ['broker is in the kernel', /^ffff/],
  ['broker collects garbage', /Scaveng|Mark|Sweep|Evacuat|RememberedSet|heap::|Heap::/],
  ['broker runs its code', /./],
] as const
const stalled = 'broker waits for a processor, or sleeps'
const waking = 'client waits for a processor'
const computing = 'client computes'

type RoundTrip = {
  readonly sentAt: number
  readonly samples: TraceEvent[]
  answeredAt?: number
  readAt?: number
  endedAt: number
}

export const stalls: Timeline = async (broker, options) => {
  const { events } = await trace(
    broker,
    [sentEvent, readEvent, wakeEvent, sampleEvent],
    async () => (await runBystander(broker.target, () => runLoad(options))).result,
  )
  const lengthOf = ({ endedAt, sentAt }: RoundTrip): number => endedAt - sentAt
  const trips = roundTrips(events).sort((a, b) => lengthOf(a) - lengthOf(b))
  const figures: Figures = new Map()
  for (const [band, from, to] of bands) {
    const some = trips.slice(trips.length * from, trips.length * to)
    for (const trip of some) {
      add(figures, `${band}: round trip`, lengthOf(trip) / some.length)
      for (const [part, us] of partsOf(trip)) add(figures, `${band}: ${part}`, us / some.length)
    }
  }
  return figures
}

function roundTrips(events: readonly TraceEvent[]): RoundTrip[] {
  const isAnswer = ({ details, name, side }: TraceEvent): boolean =>
    side === 'broker' && name === wakeEvent && details.includes(` pid=${process.pid} `)
  const socketsThread = events.find(isAnswer)?.thread
  const trips: RoundTrip[] = []
  for (const event of events) {
    const { name, side, thread, us } = event
    const trip = trips.at(-1)
    const isOpen = trip !== undefined && trip.readAt === undefined
    if (side === 'client' && name === sentEvent && !isOpen) {
      if (trip !== undefined) trip.endedAt = us
      trips.push({ sentAt: us, samples: [], endedAt: us })
    } else if (!isOpen) continue
    else if (side === 'client' && name === readEvent) trip.readAt = us
    else if (isAnswer(event)) trip.answeredAt ??= us
    else if (name === sampleEvent && thread === socketsThread && trip.answeredAt === undefined)
      trip.samples.push(event)
  }
  return trips.slice(0, -1)
}

/** A client that has not fallen asleep is not woken, so its read stands for the time of the answer. */
function partsOf({ endedAt, readAt = endedAt, answeredAt = readAt, samples, sentAt }: RoundTrip) {
  const parts: Figures = new Map(activities.map(([activity]) => [activity, 0]))
  for (const { details } of samples)
    add(parts, activities.find(([, pattern]) => pattern.test(details))?.[0] ?? '', sampleUs)
  parts.set(stalled, answeredAt - sentAt - samples.length * sampleUs)
  parts.set(waking, readAt - answeredAt)
  parts.set(computing, endedAt - readAt)
  return parts
}
