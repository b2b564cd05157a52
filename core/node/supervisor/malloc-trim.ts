// Makes glibc give freed memory back to the system.
//
// By itself it does so only at the end of its heaps, so one block that is still in use can hold gigabytes of free
// ones. Those count for the memory alarm, which would then block all publishers until a restart.

import { isMainThread } from 'node:worker_threads'
import { withRests } from '../../../shared/system/garbage.ts'
import { loadLibc } from '../../../shared/system/libc.ts'

let trim: (() => void) | undefined

/** Threads that allocate wait meanwhile, about 0.1 s for each gigabyte that is given back. */
export function trimFreedMemory(): void {
  // One thread does it for the whole process.
  if (!isMainThread) return
  try {
    trim ??= withRests(loadLibc().trimHeap)
    trim()
  } catch {
    // Other C libraries have no such call.
    trim = () => {}
  }
}
