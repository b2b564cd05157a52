// The main thread of a cluster node passes on many bytes in short-lived buffers, and makes few other objects.
// V8 would let tens of megabytes of them gather, and then collect its whole heap, several times a second.
// Collecting only the young objects early takes a fraction of that time and memory.

import { setTimeout as delay } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

type Collect = (options?: { readonly type: 'minor' }) => void

/** A collection takes half a millisecond however little it finds. V8 itself would wait for about 8 MB. */
const bytesMax: number = 4 * 1024 * 1024
/** A full collection takes some 20 ms, which should not add to the pause of a takeover. */
const afterTakeoverMs = 2000
/** V8 frees the memory of collected buffers on another thread, and does not tell when it is done. */
const sweepMs = 500

let bytes = 0
let collect: Collect | undefined

/** So many bytes have passed through this thread. */
export function countPassedBytes(count: number): void {
  if (bytes >= bytesMax) return
  bytes += count
  if (bytes >= bytesMax) setImmediate(collectYoungObjects)
}

/**
 * A broker has ended. V8 does not count shared memory, so it would see no reason to collect the objects of this
 * thread that still refer to that broker's messages.
 */
export async function freeSharedMemory(): Promise<void> {
  await delay(afterTakeoverMs, undefined, { ref: false })
  collectGarbage('major')
  await delay(sweepMs, undefined, { ref: false })
}

function collectYoungObjects(): void {
  bytes = 0
  collectGarbage('minor')
}

function collectGarbage(type: 'minor' | 'major'): void {
  collect ??= (globalThis.gc as Collect | undefined) ?? exposeCollector()
  // With any argument, Node.js 20 collects only the young objects.
  if (type === 'minor') collect({ type })
  else collect()
}

function exposeCollector(): Collect {
  setFlagsFromString('--expose-gc')
  const exposed = runInNewContext('gc')
  // Cached code of threads that start later is accepted only with the flags that it was compiled with.
  setFlagsFromString('--no-expose-gc')
  return exposed
}
