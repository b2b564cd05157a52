// CRC-32 for message data. That of Node.js does 2.3 GB a second, and took a third of the time of a log thread. The
// library uses the processor's instructions for it, and gives the same numbers six times as fast.

import { createRequire } from 'node:module'
import { crc32 as builtIn } from 'node:zlib'

type Crc32 = (bytes: Uint8Array, start: number) => number

/** Loading the library takes about as long as the checksums of so many bytes. Starts and idle nodes are spared it. */
export const bytesBeforeLibrary: number = 16 * 1024 * 1024

/** Returns a function that changes over to what `load` gives once that pays. */
export function checksumBy(load: () => Crc32): (bytes: Uint8Array, start?: number) => number {
  let compute: Crc32 = builtIn
  let left = bytesBeforeLibrary
  return (bytes, start = 0) => {
    if (left > 0) {
      left -= bytes.length
      try {
        if (left <= 0) compute = load()
      } catch (error) {
        // The library has no binary for this platform, or npm was told to leave out optional packages.
        const [reason] = String(error).split('\n')
        process.emitWarning(
          `backlogs are slower, since @node-rs/crc32 cannot be loaded (${reason})`,
        )
      }
    }
    return compute(bytes, start)
  }
}

export function loadLibrary(): Crc32 {
  return createRequire(import.meta.url)('@node-rs/crc32').crc32
}

/** `start` is the checksum of the bytes before, or a salt. */
export const checksum: ReturnType<typeof checksumBy> = checksumBy(loadLibrary)
