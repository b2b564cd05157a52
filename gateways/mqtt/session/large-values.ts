// A retained message can have megabytes, and thousands of clients may ask for it at one moment. So the key-value store
// leaves large values out of its answers, and they are read here: one at a time, and only if no client still holds the
// current one in memory.

import { Buffer } from 'node:buffer'
import type { Replies } from '../../../shared/bus/replies.ts'
import { mapKey } from '../../../shared/text-map.ts'

const rememberedValuesMax = 256

type Read = (table: string, key: Uint8Array, done: (reply: Replies['keyValueGet']) => void) => void

interface Asker {
  /** The `largeVersion` of the answer that has left the value out. */
  readonly version: number | undefined
  readonly done: (value: Uint8Array | undefined) => void
}

interface WaitingRead {
  readonly table: string
  readonly key: Uint8Array
  readonly askers: Asker[]
}

interface RememberedValue {
  readonly version: number | undefined
  readonly memory: WeakRef<ArrayBufferLike>
  readonly at: number
  readonly length: number
}

export class LargeValues {
  private readonly read: Read
  private readonly remembered: Map<string, RememberedValue> = new Map()
  /** Nobody joins a read that has begun, since its result may be older than their question. */
  private readonly waiting: Map<string, WaitingRead> = new Map()
  /** With two at a time, the ring from the shard would never have room for the deliveries of other clients. */
  private isReading = false

  constructor(read: Read) {
    this.read = read
  }

  /** The asker gets undefined if the row is gone by now. Nobody may change the value, since others share it. */
  get(table: string, key: Uint8Array, asker: Asker): void {
    const name = mapKey(`${table}\0${Buffer.from(key).toString('latin1')}`)
    const isCurrent =
      asker.version !== undefined && asker.version === this.remembered.get(name)?.version
    const value = isCurrent ? this.recall(name) : undefined
    if (value !== undefined) return asker.done(value)
    const read = this.waiting.get(name) ?? { table, key, askers: [] }
    read.askers.push(asker)
    this.waiting.set(name, read)
    if (!this.isReading) this.startNext()
  }

  private startNext(): void {
    const [next] = this.waiting
    this.isReading = next !== undefined
    if (next === undefined) return
    const [name, { askers, key, table }] = next
    this.waiting.delete(name)
    this.read(table, key, ({ largeVersion, values: [found] }) => {
      const value =
        found instanceof Uint8Array ? this.remember(name, found, largeVersion) : undefined
      const latecomers = this.waiting.get(name)?.askers ?? []
      this.waiting.delete(name)
      for (const { done } of askers) done(value)
      for (const asker of latecomers) this.get(table, key, asker)
      this.startNext()
    })
  }

  /** Returns an equal value that is still in memory, or else `found`. */
  private remember(name: string, found: Uint8Array, version: number | undefined): Uint8Array {
    const earlier = this.recall(name)
    const value = earlier?.equals(found) ? earlier : found
    const { buffer, byteOffset: at, length } = value
    if (this.remembered.size === rememberedValuesMax) this.remembered.clear()
    this.remembered.set(name, { version, memory: new WeakRef(buffer), at, length })
    return value
  }

  private recall(name: string): Buffer | undefined {
    const known = this.remembered.get(name)
    const memory = known?.memory.deref()
    return memory && Buffer.from(memory, known?.at, known?.length)
  }
}
