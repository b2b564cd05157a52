// A map whose keys are names. They can be looked up by their UTF-8 bytes in a message, without making a
// string.

import { ByteIndex } from './byte-index.ts'

export class ByteMap<V> {
  readonly #index = new ByteIndex()
  readonly #values: (V | undefined)[] = []

  get size(): number {
    return this.#index.size
  }

  /** The value for the name `bytes[start, end)`. */
  find(bytes: Uint8Array, start: number, end: number): V | undefined {
    const number = this.#index.find(bytes, start, end)
    return number < 0 ? undefined : this.#values[number]
  }

  get(name: string): V | undefined {
    const bytes = Buffer.from(name)
    return this.find(bytes, 0, bytes.length)
  }

  set(name: string, value: V): void {
    const bytes = Buffer.from(name)
    this.#values[this.#index.intern(bytes, 0, bytes.length)] = value
  }

  delete(name: string): void {
    const bytes = Buffer.from(name)
    const number = this.#index.find(bytes, 0, bytes.length)
    if (number < 0) return
    this.#values[number] = undefined
    this.#index.release(number)
  }
}
