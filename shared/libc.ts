// Calls of glibc that Node.js does not offer. The broker also works without them.
// This file loads a library from disk, unlike the rest of shared/, since both core/ and gateways/ need it.

import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'
import type * as ForeignFunctions from 'ffi-rs'

export interface Libc {
  /** `malloc_trim` gives freed memory back to the system. */
  trimHeap(): void
  /** `TCP_QUICKACK` acknowledges what a socket has received, and further data until the socket answers again. */
  sendTcpAck(descriptor: number): void
}

const rtldLazy = 0x1
/** The process would crash if the library were unloaded at the end of a thread. */
const rtldNoDelete = 0x1000
const ipprotoTcp = 6
const tcpQuickAck = 12
/** A string is the simplest way to pass a pointer. These bytes are an odd number, which turns the option on. */
const optionOn = '\x01\x01\x01\x01'

/** `ffi-rs` has tables for the whole process, and no lock for them. So threads inherit this one from the main thread. */
const lockKey = 'warren.libcLock'
if (isMainThread && getEnvironmentData(lockKey) === undefined)
  setEnvironmentData(lockKey, new SharedArrayBuffer(4))
const lockWaitMs = 1
/** A thread that has held the lock for so long has been terminated during a call. */
const lockSecondsMax = 60

/** Throws if the system has no glibc, the optional package is not installed, or no descriptor is free just now. */
export function loadLibc(): Libc {
  // The container image has this addon in place of the package (.packaging/libc.c).
  const addon = join(dirname(process.execPath), 'libc.node')
  if (existsSync(addon)) return loadAddon(addon)
  const memory = getEnvironmentData(lockKey) as SharedArrayBuffer | undefined
  if (memory === undefined) throw new Error('the main thread of this process runs no broker')
  const lock = new Int32Array(memory)
  // `ffi-rs` itself would choose its binary by a diagnostic report of the process, which is slow with many sockets.
  const name = `@yuuang/ffi-rs-${process.platform}-${process.arch}-gnu`
  const ffi = loadAddon<typeof ForeignFunctions>(createRequire(import.meta.url).resolve(name))
  const { I32, String: Text, U64 } = ffi.DataType
  const library = 'libc'
  const call = (
    funcName: string,
    paramsType: ForeignFunctions.DataType[],
    paramsValue: unknown[],
  ) =>
    runAlone(lock, () => {
      ffi.open({ library, path: 'libc.so.6' })
      ffi.load({
        library,
        funcName,
        retType: I32,
        paramsType,
        paramsValue,
        freeResultMemory: false,
      })
    })
  return {
    trimHeap: () => call('malloc_trim', [U64], [0]),
    sendTcpAck: (descriptor) =>
      call(
        'setsockopt',
        [I32, I32, I32, Text, I32],
        [descriptor, ipprotoTcp, tcpQuickAck, optionOn, optionOn.length],
      ),
  }
}

function loadAddon<Exports>(path: string): Exports {
  const module = { exports: {} }
  process.dlopen(module, path, rtldLazy | rtldNoDelete)
  return module.exports as Exports
}

/** Leaves the call out if another thread keeps the lock. A lock holds the second in which it was taken, or 0. */
export function runAlone(lock: Int32Array, call: () => void): void {
  const now = Math.ceil(process.uptime())
  let since = Atomics.load(lock, 0)
  if (since !== 0 && now - since < lockSecondsMax) {
    Atomics.wait(lock, 0, since, lockWaitMs)
    since = 0
  }
  if (Atomics.compareExchange(lock, 0, since, now) !== since) return
  try {
    call()
  } finally {
    Atomics.store(lock, 0, 0)
    Atomics.notify(lock, 0)
  }
}
