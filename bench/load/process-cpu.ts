/** The CPU time of another process, as Linux tells it. */

import { readdirSync, readFileSync } from 'node:fs'

const tickUs = 10_000

/**
 * Microseconds that `pid` and its child processes have run; undefined if that is not known. The counters of
 * single threads are finer than this one, but vanish when their thread ends.
 */
export function cpuUsOf(pid: number): number | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // The name can contain spaces. The four are utime, stime, cutime and cstime.
    const ticks = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 15)
    return childrenOf(pid).reduce(
      (sum, child) => sum + (cpuUsOf(child) ?? 0),
      ticks.reduce((sum, count) => sum + Number(count) * tickUs, 0),
    )
  } catch {
    return undefined
  }
}

export function processTree(pid: number): number[] {
  return [pid, ...childrenOf(pid).flatMap(processTree)]
}

function childrenOf(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
    try {
      const text = readFileSync(`/proc/${pid}/task/${thread}/children`, 'latin1')
      return text.match(/\d+/g)?.map(Number) ?? []
    } catch {
      // The thread has just ended.
      return []
    }
  })
}
