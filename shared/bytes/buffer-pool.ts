// Node.js cuts small buffers from a block of its pool, and each one that is kept holds the whole block in memory.

import { Buffer } from 'node:buffer'

/**
 * Blocks have 64 KiB by default, which every connection could hold by a few bytes that wait for more. Each thread has
 * its own pool. The broker for tests leaves it alone, since the thread is not its own.
 */
export function useSmallBufferPool(): void {
  Buffer.poolSize = 8 * 1024
}

/** A copy with memory of its own, for bytes that may be kept as long as a connection lasts. */
export function unpooledCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
