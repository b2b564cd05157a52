// Makes the C library and the system take back the memory that the process has freed.

import type { DiscardPages } from '../bus/idle-slabs.ts'
import { loadLibc } from './libc.ts'

const mebibyte = 1024 * 1024
/** glibc's own highest value. */
const mappedBytesMax = 32 * mebibyte

/** Undefined if only the end of the process gives pages back. */
export function pageDiscarder(): DiscardPages | undefined {
  try {
    return loadLibc().discardPages
  } catch {
    return undefined
  }
}

/**
 * By itself, glibc comes to keep up to 64 MiB of free memory for each thread, also for threads that have ended, and
 * `malloc_trim` does not reach that. Lower limits make large blocks slower, so they follow the memory watermark.
 */
export function limitKeptMemory(watermarkBytes: number, env: NodeJS.ProcessEnv): void {
  if ('MALLOC_MMAP_THRESHOLD_' in env || 'MALLOC_TRIM_THRESHOLD_' in env) return
  const bytes = Math.min(mappedBytesMax, Math.max(mebibyte, Math.floor(watermarkBytes / 1024)))
  try {
    loadLibc().setHeapThresholds(bytes, 2 * bytes)
  } catch {
    // Other C libraries have no such limits.
  }
}
