// The main thread of a cluster node passes on many bytes in short-lived buffers, and makes few other objects.
// V8 would let tens of megabytes of them gather, and then collect its whole heap, several times a second.
// Collecting only the young objects early takes a fraction of that time and memory.

import { setTimeout as delay } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import {
  collectAllObjects,
  collectForMemoryAlarm,
  collectYoungObjects,
} from '../../../shared/system/garbage.ts'
import { trimFreedMemory } from '../../node/supervisor/malloc-trim.ts'

/** A collection takes half a millisecond however little it finds. V8 itself would wait for about 8 MB. */
const bytesMax: number = 4 * 1024 * 1024
/** A full collection takes some 20 ms, which should not add to the pause of a takeover. */
const afterTakeoverMs = 2000
/** V8 frees the memory of collected buffers on another thread, and does not tell when it is done. */
const sweepMs = 500
/** A burst is over when `bytesMax` have not passed in this time. */
const quietMs = 3000
const leftBytesMax: number = 32 * 1024 * 1024

let bytes = 0
let quiet: NodeJS.Timeout | undefined

/** So many bytes have passed through this thread. */
export function countPassedBytes(count: number): void {
  if (bytes >= bytesMax) return
  bytes += count
  if (bytes < bytesMax) return
  setImmediate(() => {
    bytes = 0
    collectYoungObjects()
    quiet = quiet?.refresh() ?? setTimeout(freeLeftBuffers, quietMs).unref()
  })
}

/** The buffer of a large message outlives those collections, and an idle node would keep it. */
function freeLeftBuffers(): void {
  if (getHeapStatistics().external_memory < leftBytesMax) return
  collectForMemoryAlarm()
  setTimeout(trimFreedMemory, sweepMs).unref()
}

/**
 * A broker has ended. V8 does not count shared memory, so it would see no reason to collect the objects of this
 * thread that still refer to that broker's messages.
 */
export async function freeSharedMemory(): Promise<void> {
  await delay(afterTakeoverMs, undefined, { ref: false })
  collectAllObjects()
  await delay(sweepMs, undefined, { ref: false })
  // glibc keeps what the threads of that broker have freed.
  trimFreedMemory()
}
