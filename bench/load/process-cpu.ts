/** The CPU time of another process, as Linux tells it. */

import { readdirSync, readFileSync } from 'node:fs'

/** Microseconds that all threads of `pid` have run; undefined if that is not known. */
export function cpuUsOf(pid: number): number | undefined {
  try {
    let nanoseconds = 0
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const text = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1')
      nanoseconds += Number.parseInt(text, 10)
    }
    return nanoseconds / 1000
  } catch {
    return undefined
  }
}
