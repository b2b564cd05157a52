// How much memory the other processes of a cluster node have, for all threads of its main process.

import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'

const key = 'warren.childBytes'

let bytes = getEnvironmentData(key) as Float64Array | undefined

export function childBytes(): number {
  return bytes?.[0] ?? 0
}

/** This holds for the calling thread, and for all threads that descend from it after the first call. */
export function setChildBytes(count: number): void {
  if (bytes === undefined) {
    bytes = new Float64Array(new SharedArrayBuffer(8))
    setEnvironmentData(key, bytes)
  }
  bytes[0] = count
}
