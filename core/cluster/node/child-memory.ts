// Counts the gateways and the nats-server of a node as its memory, since they share its machine or container.

import { readFileSync } from 'node:fs'
import { setChildBytes } from '../../../shared/bus/child-bytes.ts'
import { isOutOfDescriptors } from '../../store/files/disk.ts'

const lookMs = 100

/** It has to be called before the threads of a broker are started. */
export function watchChildMemory(pids: () => readonly (number | undefined)[]): void {
  const look = (): void => {
    try {
      setChildBytes(pids().reduce<number>((sum, pid) => sum + (pid ? bytesOf(pid) : 0), 0))
    } catch {
      // No file descriptor is left, so the last size holds.
    }
  }
  setChildBytes(0)
  if (process.platform === 'linux') setInterval(look, lookMs).unref()
}

/** As for the main process, mapped files do not count. */
function bytesOf(pid: number): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'latin1')
    return Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1024
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error
    // The process has just ended.
    return 0
  }
}
