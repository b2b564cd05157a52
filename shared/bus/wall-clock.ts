// The time of day for all threads of a node. In a cluster it is that on which most nodes agree, since a leader with a
// wrong clock would otherwise expire messages and remove the segments of streams on all nodes.

import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { monotonicNow, skewMaxMs } from '../clock.ts'

const key = 'warren.wallOffset'

/** Its one number is how far the time of the cluster is ahead of `monotonicNow`. A single node has none. */
let offset = getEnvironmentData(key) as Float64Array | undefined

/** Milliseconds since 1970. A jump of this machine's clock is ignored at once, before any ping has told of it. */
export function wallNow(now?: number): number {
  const own = Date.now()
  if (offset === undefined) return own
  const agreed = Math.round((now ?? monotonicNow()) + (offset[0] as number))
  return Math.abs(agreed - own) < skewMaxMs ? own : agreed
}

/** This holds for the calling thread, and for all threads that descend from it after the first call. */
export function setWallOffset(ms: number): void {
  if (offset === undefined) {
    offset = new Float64Array(new SharedArrayBuffer(8))
    setEnvironmentData(key, offset)
  }
  offset[0] = ms
}
