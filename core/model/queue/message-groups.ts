// Message groups (`x-message-groups` names a header, whose value is a message's group). While a
// consumer has unsettled messages of a group, all further ones of that group go to it, in order.
// After that, any consumer may get the next. Messages without the header belong to no group.
//
// If that consumer can take no more, the message is set aside, so that it does not hold up other
// groups. It goes back to its place when the consumer has room or the group is free. When too many
// are set aside, the queue waits.

import { createHash } from 'node:crypto'
import { encodeUtf8 } from '../../../shared/bytes/utf8.ts'
import { decodeHeader, PropertyScan } from '../../../shared/message/properties.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { Consumer, ConsumerRing } from './consumer.ts'
import type { DeliveryHolder } from './delivery-holder.ts'
import type { WaitingList } from './waiting-list.ts'

/**
 * Messages that may be set aside at once. Few, because each settled delivery may put all of them
 * back.
 */
const asideMax = 256

interface Group {
  readonly key: string
  /** The consumer that has its unsettled deliveries. */
  consumer: Consumer
  unsettled: number
}

interface Aside {
  readonly row: number
  readonly position: number
  readonly key: string
}

/** What this file needs of the queue. */
export interface GroupedQueue {
  readonly messages: GroupedMessages
  readonly consumers: ConsumerRing
  canServe(consumer: Consumer): boolean
  deliver(consumer: Consumer, row: number, position: number, returned: boolean): void
}

export interface GroupedMessages {
  readonly ready: WaitingList
  isLate(row: number, position: number): boolean
  /** Has the next messages of `ready` read from disk. */
  fetch(): void
  putBack(row: number, position: number): void
}

export class MessageGroups {
  private readonly messages: MessageTable
  private readonly header: Uint8Array
  private readonly scan: PropertyScan
  /** The groups that have unsettled deliveries, by name. */
  private readonly groups: Map<string, Group>
  /** The group of each unsettled delivery, by the position of its message. */
  private readonly byPosition: Map<number, Group>
  private aside: Aside[]

  constructor(messages: MessageTable, header: string) {
    this.messages = messages
    this.header = encodeUtf8(header)
    this.scan = new PropertyScan()
    this.groups = new Map()
    this.byPosition = new Map()
    this.aside = []
  }

  /** Messages that are set aside. */
  count(): number {
    return this.aside.length
  }

  /** When the oldest message that is set aside came; 0: there is none, or nobody knows. */
  oldestArrival(): number {
    let oldest = 0
    for (const { row } of this.aside) {
      const arrivedAt = this.messages.arrivedAt[row] as number
      if (oldest === 0 || arrivedAt < oldest) oldest = arrivedAt
    }
    return oldest
  }

  /** Delivers waiting messages, each to a consumer that may have its group. */
  deliver(queue: GroupedQueue): void {
    const { messages, consumers } = queue
    const { ready } = messages
    while (!ready.isEmpty() && this.aside.length < asideMax) {
      const next = consumers.pickAny()
      if (next === undefined) return
      if (!queue.canServe(next)) continue
      if (ready.levelToRead() >= 0) messages.fetch()
      if (!ready.take()) return
      const { takenRow: row, takenPosition: position, takenReturned } = ready
      if (messages.isLate(row, position)) continue
      const key = this.keyOf(row)
      const owner = key === undefined ? undefined : this.groups.get(key)?.consumer
      const can = owner === undefined || queue.canServe(owner)
      if (key !== undefined && (!can || this.isBehind(key, position))) {
        this.aside.push({ row, position, key })
        continue
      }
      const consumer = owner ?? next
      if (key !== undefined && !consumer.noAck) this.delivered(key, consumer, position)
      queue.deliver(consumer, row, position, takenReturned)
    }
  }

  /** The group of a message; undefined: it belongs to none. */
  private keyOf(row: number): string | undefined {
    const { messages, scan } = this
    const size = messages.propsSize[row] as number
    const bytes = messages.slabBytesOf(messages.slab[row] as number)
    const at = messages.propsAt(row)
    scan.scan(bytes, at, size)
    const field = decodeHeader(scan, bytes, this.header)
    if (field === undefined) return undefined
    const { value } = field
    if (typeof value === 'object') return undefined
    const key = String(value)
    // Long keys are slow to compare. A digest has 64 characters, so it is never taken for a short key.
    return key.length < 64 ? key : createHash('sha256').update(key).digest('hex')
  }

  /** Whether an earlier message of the group is set aside, and has to be delivered first. */
  private isBehind(key: string, position: number): boolean {
    return this.aside.some((other) => other.key === key && other.position < position)
  }

  /** Notes that `consumer` has an unsettled message of the group. */
  private delivered(key: string, consumer: Consumer, position: number): void {
    let group = this.groups.get(key)
    if (group === undefined) {
      group = { key, consumer, unsettled: 0 }
      this.groups.set(key, group)
    }
    group.unsettled++
    this.byPosition.set(position, group)
  }

  /**
   * A delivery was settled. Messages of its group, and those for the same consumer, may be
   * deliverable now.
   */
  settled(holder: DeliveryHolder, position: number, queue: GroupedQueue): void {
    const group = this.byPosition.get(position)
    if (group !== undefined) {
      this.byPosition.delete(position)
      if (--group.unsettled === 0) this.groups.delete(group.key)
    }
    this.putBack(queue, (key) => key === group?.key || this.groups.get(key)?.consumer === holder)
  }

  /** `consumer` can be served again. */
  freed(consumer: Consumer, queue: GroupedQueue): void {
    this.putBack(queue, (key) => this.groups.get(key)?.consumer === consumer)
  }

  putBackAll(queue: GroupedQueue): void {
    this.putBack(queue, () => true)
  }

  private putBack(queue: GroupedQueue, which: (key: string) => boolean): void {
    if (this.aside.length === 0) return
    const kept: Aside[] = []
    const { aside } = this
    this.aside = kept
    for (const message of aside) {
      if (which(message.key)) queue.messages.putBack(message.row, message.position)
      else kept.push(message)
    }
  }
}
