// Thousands of headers take milliseconds to convert for another protocol, and a few such messages may go to
// thousands of consumers. So a thread remembers what it has made of large properties.

import { Buffer } from 'node:buffer'

/** Smaller properties are not worth a look-up. */
export const largePropertiesMin = 4096
/** This is more than a connection gets at once. When the properties have more bytes, all are forgotten. */
export const cachedBytesMax: number = 2 * 1024 * 1024

export class ConversionCache<T> {
  private readonly results = new Map<string, T>()
  private bytes = 0

  /**
   * What `convert` makes of `bytes[at, at + size)`. Others may get the same result, so it must not be changed.
   * `variant` has to tell apart whatever else the result depends on.
   */
  get(bytes: Uint8Array, at: number, size: number, convert: () => T, variant = 0): T {
    if (size < largePropertiesMin) return convert()
    const key = `${variant} ${Buffer.from(bytes.buffer, bytes.byteOffset + at, size).toString('latin1')}`
    const known = this.results.get(key)
    if (known !== undefined) return known
    const result = convert()
    this.bytes += size
    if (this.bytes > cachedBytesMax) {
      this.results.clear()
      this.bytes = size
    }
    this.results.set(key, result)
    return result
  }
}
