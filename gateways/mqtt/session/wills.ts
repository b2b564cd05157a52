// What becomes of a stored will. Each step is taken by the `holder`, the connection that has the client id: that of
// the client, its next one, or one that acts for it. So only one gateway publishes a will, and does so before the
// client is back.

import type { BusConnection } from '../../bus/bus-connection.ts'
import type { KeyValueClient } from './key-value-client.ts'
import type { WillContext } from './will-publish.ts'
import { WillPublisher } from './will-publish.ts'
import type { StoredWill, WillKey } from './will-rows.ts'
import { WillRows } from './will-rows.ts'

/** A delayed will of up to this size is stored even when the disks are nearly full, since a session has only one. */
const smallWillBytes = 1024

/** Timers on disk, which have some gateway look at a will at its time. */
export interface WillTimers {
  add(stored: StoredWill): void
  remove(stored: StoredWill, author: number): void
}

export class Wills {
  readonly rows: WillRows
  readonly publisher: WillPublisher
  /** When connections were lost whose wills nobody has looked for yet, in milliseconds since 1970. */
  lostAt: number | undefined
  private readonly context: WillContext
  private readonly store: KeyValueClient
  private readonly timers: WillTimers

  constructor(context: WillContext, timers: WillTimers) {
    this.context = context
    this.store = context.store
    this.timers = timers
    this.rows = new WillRows(context.store)
    this.publisher = new WillPublisher(context)
  }

  /** If nobody has seen its connection end, the delay counts from the moment when that was noticed. */
  dueAt({ dueAt, will }: StoredWill): number {
    return dueAt > 0 ? dueAt : (this.lostAt ?? this.context.clock.wall()) + will.delaySeconds * 1000
  }

  isDue(stored: StoredWill): boolean {
    if (stored.dueAt === 0 && stored.will.delaySeconds === 0) return true
    return this.dueAt(stored) <= this.context.clock.wall()
  }

  /** Its connection has ended, and it is published at `stored.dueAt` unless `cancel` comes first. */
  postpone(holder: BusConnection, stored: StoredWill): void {
    const { payload, properties, topic } = stored.will
    const isLarge = topic.length + properties.length + payload.length > smallWillBytes
    if (isLarge && this.store.lacksSpace()) {
      const text =
        'MQTT: a large delayed will is dropped, since the disks of the cluster are nearly full'
      this.context.log.warn(text, { code: 'disk_alarm', client_id: stored.session })
      return this.rows.remove(stored, holder.slot)
    }
    const delayed = { ...stored, dueAt: Math.floor(stored.dueAt) }
    this.timers.add(delayed)
    this.rows.save(delayed, holder.slot)
  }

  cancel(holder: BusConnection, stored: StoredWill): void {
    this.rows.remove(stored, holder.slot)
    if (stored.dueAt > 0) this.timers.remove(stored, holder.slot)
  }

  /** The row goes when the queues have the will, so a crash cannot lose it. */
  publish(holder: BusConnection, stored: StoredWill, done: () => void): void {
    this.publisher.publishFor(stored, stored.will, holder, () => {
      if (!holder.closed) this.cancel(holder, stored)
      done()
    })
  }

  /** For a holder that acts for a client which is gone: publishes its will if that is due, or else lets its delay run. */
  settle(holder: BusConnection, key: WillKey, done: () => void): void {
    this.rows.load(key, (stored) => {
      if (stored !== undefined && this.isDue(stored)) return this.publish(holder, stored, done)
      if (stored?.dueAt === 0) this.postpone(holder, { ...stored, dueAt: this.dueAt(stored) })
      done()
    })
  }
}
