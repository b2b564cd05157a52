/**
 * The timeline of a load with many messages under way, in which client and broker work at the same time: what
 * each of them spends on a message, by its system calls.
 */

import { runLibrary } from '../load/library-run.ts'
import { watchBroker } from '../load/result.ts'
import { runStream } from '../load/stream-run.ts'
import { trace } from './perf.ts'
import type { Figures, Timeline } from './timeline.ts'
import { add } from './timeline.ts'

const activities = {
  waits: ['epoll_pwait'],
  reads: ['read', 'recvfrom'],
  writes: ['write', 'writev', 'sendto', 'sendmsg'],
}
const activityOf = new Map<string, string>(
  Object.entries(activities).flatMap(([activity, calls]) =>
    calls.flatMap((call) =>
      ['enter', 'exit'].map((edge) => [`syscalls:sys_${edge}_${call}`, activity] as const),
    ),
  ),
)

export const systemCalls: Timeline = async (broker, options) => {
  watchBroker(broker.pid?.() ?? 0)
  const { events, result } = await trace(broker, [...activityOf.keys()], () =>
    options.mode === 'stream' ? runStream(options, () => {}) : runLibrary(options),
  )
  const rate = result.deliveredPerS || result.roundsPerS
  const messages = rate * result.seconds
  const [times, counts]: [Figures, Figures] = [new Map(), new Map()]
  const enteredAt = new Map<number, number>()
  for (const { name, side, thread, us } of events) {
    if (name.includes('_enter_')) enteredAt.set(thread, us)
    else {
      const row = `${side} ${activityOf.get(name)}`
      add(times, row, (us - (enteredAt.get(thread) ?? us)) / messages)
      add(counts, row, 1 / messages)
    }
  }
  const spent = (row: string): number => times.get(row) ?? 0
  const inCalls = (side: string): number => spent(`${side} reads`) + spent(`${side} writes`)
  const timed = (row: string) => [row, spent(row)] as const
  const counted = (row: string) => [`${row}, calls`, counts.get(row) ?? 0] as const
  return new Map([
    ['from one message to the next', 1e6 / rate],
    timed('client waits'),
    timed('client reads'),
    ['client computes', 1e6 / rate - spent('client waits') - inCalls('client')],
    timed('client writes'),
    timed('broker reads'),
    ['broker computes or polls', (result.brokerUsEach ?? Number.NaN) - inCalls('broker')],
    timed('broker writes'),
    ...['client reads', 'client writes', 'broker reads', 'broker writes'].map(counted),
  ])
}
