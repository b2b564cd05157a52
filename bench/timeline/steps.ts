/** The timeline of a client that waits for each answer: the median time from each event to the next. */

import { runLibrary } from '../load/library-run.ts'
import { median } from '../runner/statistics.ts'
import { readEvent, sentEvent, trace } from './perf.ts'
import type { Timeline } from './timeline.ts'

const tracepoints: Map<string, string> = new Map([
  [sentEvent, 'has sent'],
  [readEvent, 'has read'],
])
for (const call of ['fsync', 'fdatasync', 'syncfs', 'msync']) {
  tracepoints.set(`syscalls:sys_enter_${call}`, 'begins a sync')
  tracepoints.set(`syscalls:sys_exit_${call}`, 'has synced')
}

/** Steps that are the exception are left out. */
export const steps: Timeline = async (broker, options) => {
  const { events } = await trace(broker, [...tracepoints.keys()], () => runLibrary(options))
  const durations = new Map<string, number[]>()
  let last: { event: string; us: number } | undefined
  for (const { name, side, us } of events) {
    const event = `${side} ${tracepoints.get(name)}`
    if (last !== undefined) {
      const step = `${last.event}, until ${event}`
      if (!durations.has(step)) durations.set(step, [])
      durations.get(step)?.push(us - last.us)
    }
    last = { event, us }
  }
  const most = Math.max(...[...durations.values()].map(({ length }) => length))
  const usual = [...durations].filter(([, { length }]) => length > most / 4)
  return new Map(usual.map(([step, each]) => [step, median(each)]))
}
