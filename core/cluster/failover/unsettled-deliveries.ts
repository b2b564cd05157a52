// The deliveries from one shard to one channel that are not settled, by the ids that the gateway knows. The next
// leader is asked to leave them with their consumers (core/shard/requests/kept-deliveries.ts).

import type { OpOf } from '../../../shared/bus/control.ts'
import { Unacked } from '../../model/queue/unacked.ts'

/** The holder of a delivery that cannot be kept, such as the answer to a `basic.get`. */
export const nobody = 0

export interface DeliveryOwner {
  /** Unlike its slot, this number is never that of a later consumer. */
  readonly serial: number
  readonly slot: number
  readonly queue: number
}

export class UnsettledDeliveries {
  private readonly table: Unacked = new Unacked()

  get lastId(): number {
    return (this.table.next - 1) | 0
  }

  /** The id before the oldest one that is not settled. */
  get settledUpTo(): number {
    return (this.table.base - 1) | 0
  }

  get isEmpty(): boolean {
    return this.table.base === this.table.next
  }

  // HOT: once per delivery
  add(id: number, holder: number, position: number): void {
    const { table } = this
    if (((id - table.next) | 0) > 0) table.next = id
    table.push(0, position, holder)
  }

  // HOT: once per acknowledgement
  settle(id: number, isUpTo = false): void {
    const { table } = this
    const slot = table.slotOf(id)
    if (slot >= 0) table.clear(slot)
    if (!isUpTo) return
    for (let oldest = table.oldestUpTo(id); oldest >= 0; oldest = table.oldestUpTo(id))
      table.clear(oldest)
  }

  forgetAll(): void {
    this.table.forget()
  }

  /** Forgets the deliveries that none of `owners` has. Returns whether there were any. */
  forgetOthers(owners: readonly DeliveryOwner[]): boolean {
    const serials = new Set(owners.map(({ serial }) => serial))
    let hasAny = false
    this.each((id, holder) => {
      if (serials.has(holder)) return
      this.settle(id)
      hasAny = true
    })
    return hasAny
  }

  /** Their ids are counted from `settledUpTo`. */
  claims(owners: readonly DeliveryOwner[]): OpOf<'keepDeliveries'>['claims'] {
    const claims = new Map(
      owners.map(({ serial, slot, queue }) => [
        serial,
        { consumer: slot, queue, ids: [] as number[], positions: [] as number[] },
      ]),
    )
    this.each((id, holder, position) => {
      claims.get(holder)?.ids.push((id - this.settledUpTo) | 0)
      claims.get(holder)?.positions.push(position)
    })
    return [...claims.values()].filter(({ ids }) => ids.length > 0)
  }

  private each(visit: (id: number, holder: number, position: number) => void): void {
    const { table } = this
    for (const slot of table.slots()) {
      visit(
        table.ids[slot] as number,
        table.holders[slot] as number,
        table.positions[slot] as number,
      )
    }
  }
}
