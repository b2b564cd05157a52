// The part of a transaction that the gateway keeps: acknowledgements that wait for the commit. Its
// messages wait on the shard that they were sent to.

import { isRequeue } from '../../../shared/bus/wire.ts'
import { findField } from '../../../shared/message/field-table.ts'
import type { PropertyScan } from '../../../shared/message/properties.ts'
import { deduplicationHeader } from '../../../shared/message/properties.ts'
import type { UnackedTags } from '../../bus/unacked-tags.ts'

interface DeferredSettle {
  readonly tag: number
  readonly shard: number
  readonly deliveryId: number
  readonly counted: number
  readonly outcome: number
}

export class Transaction {
  /** Whether something was published since the last commit or rollback. */
  published: boolean
  /** How many messages the channel had published at that time. */
  publishedBefore: number
  /** One of the messages since then has an id for deduplication. */
  hasIds = false
  private deferred: DeferredSettle[]

  constructor(publishedBefore: number) {
    this.published = false
    this.publishedBefore = publishedBefore
    this.deferred = []
  }

  onProperties(bytes: Uint8Array, { headersAt }: PropertyScan): void {
    this.hasIds ||= headersAt >= 0 && findField(bytes, headersAt, deduplicationHeader) >= 0
  }

  /** Keeps an acknowledgement until the commit. */
  defer(tag: number, shard: number, deliveryId: number, counted: number, outcome: number): void {
    this.deferred.push({ tag, shard, deliveryId, counted, outcome })
  }

  /** Whether there are acknowledgements to commit. */
  hasDeferred(): boolean {
    return this.deferred.length > 0
  }

  deferredCount(): number {
    return this.deferred.length
  }

  /** The ids of the deliveries that leave their queues at the commit, by shard. */
  leaving(): (readonly [shard: number, deliveryIds: number[]])[] {
    const items = this.deferred.filter(({ outcome }) => !isRequeue(outcome))
    const byShard = Map.groupBy(items, ({ shard }) => shard)
    return [...byShard].map(([shard, some]) => [shard, some.map(({ deliveryId }) => deliveryId)])
  }

  /** At a commit: gives each acknowledgement to `settle` and forgets it. */
  settleAll(
    settle: (shard: number, deliveryId: number, counted: number, outcome: number) => void,
  ): void {
    const items = this.deferred
    this.deferred = []
    for (const item of items) settle(item.shard, item.deliveryId, item.counted, item.outcome)
  }

  /** At a rollback: the deliveries are unacknowledged again, in the order of their tags. Returns how many tags were sorted. */
  restore(unacked: UnackedTags): number {
    const items = this.deferred
    if (items.length === 0) return 0
    this.deferred = []
    unacked.takeAll((tag, shard, deliveryId, counted) => {
      items.push({ tag, shard, deliveryId, counted, outcome: 0 })
    })
    items.sort((a, b) => a.tag - b.tag)
    for (const item of items) unacked.add(item.tag, item.shard, item.deliveryId, item.counted)
    return items.length
  }
}
