// Garbage collections that V8 would not do by itself.

import type { CollectMail } from '../bus/mail.ts'

/** A thread rests so many times as long as its last collection took, since its clients have had to wait for that. */
const restFactor = 20
/** A collection seems to take very long if the process is suspended meanwhile. */
const restMsMax = 120_000

const largeHeapBytes = 48 * 1024 * 1024
const heapLookMs = 500

type Collect = (options: { readonly type: 'minor' | 'major'; readonly flavor?: string }) => void

let collect: Collect | undefined

export function collectYoungObjects(): void {
  collector()({ type: 'minor' })
}

export function collectAllObjects(): void {
  // Without this flavor, V8 keeps the empty pages.
  collector()({ type: 'major', flavor: 'last-resort' })
}

/**
 * V8 collects when a thread allocates, which it hardly does while publishers are blocked. Without this, the memory
 * alarm would go on after its cause has been deleted.
 */
export const collectForMemoryAlarm: () => void = withRests(collectAllObjects)

/** Does what the main thread has asked all threads for. */
export function collectAsAsked({ quietAfter }: CollectMail): void {
  if (quietAfter === undefined) return collectForMemoryAlarm()
  // Node.js holds a copy of all cached code until it has written the cache, which it would do only at the exit.
  process.getBuiltinModule('node:module').flushCompileCache()
  // A large heap would hold up the thread for too long, and V8 shrinks it by itself, in steps.
  const { getHeapSpaceStatistics } = process.getBuiltinModule('node:v8')
  const old = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')
  if ((old?.space_used_size ?? 0) >= largeHeapBytes) return
  // The thorough way takes two to four collections, which free more only after the start.
  if (quietAfter === 'start') collectAllObjects()
  else collector()({ type: 'major' })
}

/** The returned function does nothing while it rests from its last `work`. */
export function withRests(work: () => void): () => void {
  let restsUntil = 0
  return () => {
    const since = performance.now()
    if (since < restsUntil) return
    work()
    const now = performance.now()
    restsUntil = now + Math.min(restFactor * (now - since), restMsMax)
  }
}

/**
 * For gateways, where clients that no alarm holds back leave much garbage. V8 lets a heap grow to four times what is
 * alive in it, and this makes that one and a half times, for all threads of the process. It waits until the heap is
 * large, since code that is loaded after a change of flags cannot use its cache.
 */
export function limitHeapGrowth(): void {
  const timer = setInterval(() => {
    const { getHeapStatistics, setFlagsFromString } = process.getBuiltinModule('node:v8')
    if (getHeapStatistics().used_heap_size < largeHeapBytes) return
    clearInterval(timer)
    setFlagsFromString('--heap-growing-percent=50')
  }, heapLookMs).unref()
}

function collector(): Collect {
  collect ??= (globalThis.gc as Collect | undefined) ?? exposeCollector()
  return collect
}

function exposeCollector(): Collect {
  // Most threads never need these modules, which would add to their start.
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  const { runInNewContext } = process.getBuiltinModule('node:vm')
  let exposed: Collect | undefined
  // The flag is one for all threads, so another one may clear it before the context is made.
  while (exposed === undefined) {
    setFlagsFromString('--expose-gc')
    exposed = runInNewContext('globalThis.gc')
  }
  // Cached code of threads that start later is accepted only with the flags that it was compiled with.
  setFlagsFromString('--no-expose-gc')
  return exposed
}
