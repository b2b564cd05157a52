// A heap of messages ordered by position, for those that do not come in order, such as returned
// ones.

import { idleCapacityMax, noDoubles, noInts } from '../../../shared/bytes/empty.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ClearedMessages } from './cleared-messages.ts'

const firstCapacity = 16

/** A binary heap of rows; the one with the lowest position comes first. */
export class PositionHeap {
  count: number
  private rows: Int32Array
  private positions: Float64Array

  constructor() {
    this.count = 0
    this.rows = noInts
    this.positions = noDoubles
  }

  row(): number {
    return this.rows[0] as number
  }

  position(): number {
    return this.positions[0] as number
  }

  push(row: number, position: number): void {
    if (this.count === this.rows.length) this.grow()
    const rows = this.rows
    const positions = this.positions
    let i = this.count++
    while (i > 0) {
      const parent = (i - 1) >> 1
      if ((positions[parent] as number) <= position) break
      rows[i] = rows[parent] as number
      positions[i] = positions[parent] as number
      i = parent
    }
    rows[i] = row
    positions[i] = position
  }

  pop(): number {
    const rows = this.rows
    const positions = this.positions
    const first = rows[0] as number
    const last = --this.count
    const row = rows[last] as number
    const position = positions[last] as number
    let i = 0
    for (;;) {
      let child = 2 * i + 1
      if (child >= last) break
      if (child + 1 < last && (positions[child + 1] as number) < (positions[child] as number))
        child++
      if ((positions[child] as number) >= position) break
      rows[i] = rows[child] as number
      positions[i] = positions[child] as number
      i = child
    }
    rows[i] = row
    positions[i] = position
    if (last === 0 && rows.length > idleCapacityMax) this.forgetAll()
    return first
  }

  /** Size of the bodies of all messages together. */
  bytes(messages: MessageTable): number {
    let bytes = 0
    for (let i = 0; i < this.count; i++)
      bytes += messages.bodySize[this.rows[i] as number] as number
    return bytes
  }

  /** Removes the messages for which `gone` returns true. */
  removeIf(gone: (row: number, position: number) => boolean): void {
    const { rows, positions, count } = this
    this.count = 0
    // The heap is built anew in the same arrays: a push never writes beyond what has been read.
    for (let i = 0; i < count; i++) {
      const row = rows[i] as number
      const position = positions[i] as number
      if (!gone(row, position)) this.push(row, position)
    }
  }

  /** Hands over all messages if they happen to lie in order, as they do after one consumer has given them back. */
  takeIfSorted(): { rows: Int32Array; positions: Float64Array } | undefined {
    const { rows, positions, count } = this
    for (let i = 1; i < count; i++)
      if ((positions[i] as number) < (positions[i - 1] as number)) return undefined
    this.forgetAll()
    return { rows: rows.subarray(0, count), positions: positions.subarray(0, count) }
  }

  clear(cleared: ClearedMessages): void {
    for (let i = 0; i < this.count; i++) cleared.addPositions(this.positions[i] as number, 1)
    cleared.addRows(this.rows, 0, this.count)
    this.forgetAll()
  }

  private forgetAll(): void {
    this.rows = noInts
    this.positions = noDoubles
    this.count = 0
  }

  private grow(): void {
    const rows = new Int32Array(Math.max(firstCapacity, this.rows.length * 2))
    rows.set(this.rows)
    this.rows = rows
    const positions = new Float64Array(rows.length)
    positions.set(this.positions)
    this.positions = positions
  }
}
