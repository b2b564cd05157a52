// Thousands of headers take milliseconds to convert for another protocol, and a few such messages may go to
// thousands of consumers. So a thread remembers what it has made of large properties.

import { Buffer } from 'node:buffer'

/** Smaller properties are not worth a look-up. */
export const largePropertiesMin = 4096
/** This is more than a connection gets at once. When the properties have more bytes, all are forgotten. */
export const cachedBytesMax: number = 2 * 1024 * 1024

interface Conversion<T> {
  readonly source: Buffer
  readonly variant: number
  readonly result: T
}

export class ConversionCache<T> {
  /** They are sorted, since a binary search is much cheaper than to make a key of the bytes. */
  private readonly conversions: Conversion<T>[] = []
  private bytes = 0

  /**
   * What `convert` makes of `bytes[at, at + size)`. Others may get the same result, so it must not be changed.
   * `variant` has to tell apart whatever else the result depends on.
   */
  get(bytes: Uint8Array, at: number, size: number, convert: () => T, variant = 0): T {
    if (size < largePropertiesMin) return convert()
    const source = bytes.subarray(at, at + size)
    const { conversions } = this
    let low = 0
    for (let high = conversions.length; low < high;) {
      const middle = (low + high) >> 1
      const known = conversions[middle] as Conversion<T>
      const order = known.variant - variant || known.source.compare(source)
      if (order === 0) return known.result
      if (order < 0) low = middle + 1
      else high = middle
    }
    const result = convert()
    this.bytes += size
    if (this.bytes > cachedBytesMax) {
      conversions.length = 0
      this.bytes = size
    }
    conversions.splice(low, 0, { source: Buffer.from(source), variant, result })
    return result
  }
}
