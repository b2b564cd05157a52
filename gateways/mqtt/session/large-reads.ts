// A retained message can have megabytes, and thousands of clients may ask for it at one moment. So the key-value store
// leaves large values out of its answers, and they are read again here: one at a time, and once for all who
// wait for the same. Clients that come later share the memory of a value that is still in use.

import { Buffer } from 'node:buffer'
import { mapKey } from '../../../shared/text-map.ts'

export const largeValueBytes: number = 16 * 1024
const rememberedValuesMax = 256
/** So many bytes at the beginning of a retained message usually include its topic. */
const fingerprintBytes = 256

interface WaitingRead<T> {
  readonly start: (done: (result: T) => void) => void
  readonly askers: ((result: T) => void)[]
}

export class LargeReads {
  /** Nobody joins a read that has begun, since its result may be older than their question. */
  private readonly waiting: Map<string, WaitingRead<unknown>> = new Map()
  /** With two at a time, the ring from the shard would never have room for the deliveries of other clients. */
  private isReading = false

  /** Reads with the same `name` have to ask for the same. */
  add<T>(name: string, start: WaitingRead<T>['start'], done: (result: T) => void): void {
    const key = mapKey(name)
    const read: WaitingRead<unknown> = this.waiting.get(key) ?? { start, askers: [] }
    read.askers.push(done as (result: unknown) => void)
    this.waiting.set(key, read)
    if (!this.isReading) this.startNext()
  }

  private startNext(): void {
    const [next] = this.waiting
    this.isReading = next !== undefined
    if (next === undefined) return
    const [key, { askers, start }] = next
    this.waiting.delete(key)
    start((result) => {
      this.startNext()
      for (const done of askers) done(result)
    })
  }
}

export class SharedValues {
  private readonly recent: Map<string, { memory: WeakRef<ArrayBufferLike>; at: number }> = new Map()

  /** Returns an equal value that is still in memory, or else `value`. Nobody may change the result. */
  share(value: Uint8Array): Uint8Array {
    const { recent } = this
    const { buffer, byteOffset, length } = value
    if (length <= largeValueBytes) return value
    const fingerprint = `${length} ${Buffer.from(buffer, byteOffset, fingerprintBytes).toString('latin1')}`
    const known = recent.get(fingerprint)
    const memory = known?.memory.deref()
    const earlier = memory && Buffer.from(memory, known?.at, length)
    if (earlier?.equals(value)) return earlier
    if (recent.size === rememberedValuesMax) recent.clear()
    recent.set(fingerprint, { memory: new WeakRef(buffer), at: byteOffset })
    return value
  }
}
