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
  /** To compare bytes is much cheaper than to make a key of them. */
  private readonly bySize = new Map<number, Conversion<T>[]>()
  private bytes = 0

  /**
   * What `convert` makes of `bytes[at, at + size)`. Others may get the same result, so it must not be changed.
   * `variant` has to tell apart whatever else the result depends on.
   */
  get(bytes: Uint8Array, at: number, size: number, convert: () => T, variant = 0): T {
    if (size < largePropertiesMin) return convert()
    const source = bytes.subarray(at, at + size)
    const known = this.bySize
      .get(size)
      ?.findLast((each) => each.variant === variant && each.source.equals(source))
    if (known !== undefined) return known.result
    const result = convert()
    this.bytes += size
    if (this.bytes > cachedBytesMax) {
      this.bySize.clear()
      this.bytes = size
    }
    const alike = this.bySize.get(size) ?? []
    alike.push({ source: Buffer.from(source), variant, result })
    this.bySize.set(size, alike)
    return result
  }
}
