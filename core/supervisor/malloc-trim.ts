// Makes glibc give freed memory back to the system.
//
// By itself it does so only at the end of its heaps, so one block that is still in use can hold gigabytes of free
// ones. Those count for the memory alarm, which would then block all publishers until a restart.

import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { isMainThread } from 'node:worker_threads'
import type * as ForeignFunctions from 'ffi-rs'
import { withRests } from '../../shared/garbage.ts'

let trim: (() => void) | undefined

/** Threads that allocate wait meanwhile, about 0.1 s for each gigabyte that is given back. */
export function trimForMemoryAlarm(): void {
  // The process would crash at the end of any other thread that had loaded the library.
  if (!isMainThread) return
  try {
    trim ??= withRests(loadTrim())
    trim()
  } catch {
    // The system has no glibc, the optional package is not installed, or no descriptor is free just now.
  }
}

function loadTrim(): () => void {
  const load = createRequire(import.meta.url)
  // The container image has this addon in place of the package (.packaging/malloc-trim.c).
  const addon = join(dirname(process.execPath), 'malloc-trim.node')
  if (existsSync(addon)) return load(addon)
  // `ffi-rs` itself would choose its binary by a diagnostic report of the process, which is slow with many sockets.
  const name = `@yuuang/ffi-rs-${process.platform}-${process.arch}-gnu`
  const ffi: typeof ForeignFunctions = load(name)
  ffi.open({ library: 'libc', path: 'libc.so.6' })
  return () =>
    ffi.load({
      library: 'libc',
      funcName: 'malloc_trim',
      retType: ffi.DataType.I32,
      paramsType: [ffi.DataType.U64],
      paramsValue: [0],
      freeResultMemory: false,
    })
}
