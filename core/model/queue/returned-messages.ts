// The messages that were given back to a queue, by position. A heap is enough to deliver them. When
// an operator looks among them, they are sorted once, so that each can be found and removed cheaply.

import { noDoubles, noInts } from '../../../shared/bytes/empty.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ClearedMessages } from './cleared-messages.ts'
import { PositionHeap } from './position-heap.ts'
import { notThere } from './waiting-list.ts'

/** The head goes back over at most so many empty places, since it has to pass them again. */
const stepsBackMax = 1024

export class ReturnedMessages {
  count = 0
  /** The messages that have no place among the sorted ones. */
  private readonly heap = new PositionHeap()
  /** The sorted messages. A removed one leaves `notThere` as its row, but never at the head. */
  private rows: Int32Array = noInts
  private positions: Float64Array = noDoubles
  private head = 0

  row(): number {
    return this.isHeapFirst() ? this.heap.row() : (this.rows[this.head] as number)
  }

  position(): number {
    return this.isHeapFirst() ? this.heap.position() : (this.positions[this.head] as number)
  }

  push(row: number, position: number): void {
    this.count++
    const i = this.indexOf(position)
    // A message whose move has failed gets its place back, so nothing has to be sorted again.
    if (i < this.rows.length && this.positions[i] === position && i >= this.head - stepsBackMax) {
      this.rows[i] = row
      this.head = Math.min(this.head, i)
    } else this.heap.push(row, position)
  }

  pop(): number {
    if (!this.isHeapFirst()) return this.removeAt(this.head)
    this.count--
    return this.heap.pop()
  }

  /** Removes the message at `position`. Returns its row, or `notThere`. */
  remove(position: number): number {
    this.sort()
    const i = this.indexOf(position)
    return this.positions[i] === position && this.rows[i] !== notThere ? this.removeAt(i) : notThere
  }

  /** Removes the messages for which `gone` returns true. */
  removeIf(gone: (row: number, position: number) => boolean): void {
    for (let i = this.head; i < this.rows.length; i++) {
      const row = this.rows[i] as number
      if (row !== notThere && gone(row, this.positions[i] as number)) this.removeAt(i)
    }
    const sorted = this.count - this.heap.count
    this.heap.removeIf(gone)
    this.count = sorted + this.heap.count
  }

  /** Visits up to `most` messages, from position `from` on. */
  each(from: number, most: number, onMessage: (row: number, position: number) => void): void {
    this.sort()
    let left = most
    for (let i = Math.max(this.head, this.indexOf(from)); i < this.rows.length && left > 0; i++) {
      if (this.rows[i] === notThere) continue
      left--
      onMessage(this.rows[i] as number, this.positions[i] as number)
    }
  }

  /** Size of the bodies of all messages together. */
  bytes(messages: MessageTable): number {
    let bytes = this.heap.bytes(messages)
    for (const row of this.rows) if (row !== notThere) bytes += messages.bodySize[row] as number
    return bytes
  }

  clear(cleared: ClearedMessages): void {
    this.unsort()
    this.heap.clear(cleared)
    this.count = 0
  }

  private isHeapFirst(): boolean {
    if (this.rows.length === 0) return true
    return this.heap.count > 0 && this.heap.position() < (this.positions[this.head] as number)
  }

  private removeAt(i: number): number {
    const row = this.rows[i] as number
    this.rows[i] = notThere
    if (--this.count > this.heap.count) {
      while (this.rows[this.head] === notThere) this.head++
    } else {
      this.rows = noInts
      this.positions = noDoubles
      this.head = 0
    }
    return row
  }

  /** Merges the heap into the sorted messages. */
  private sort(): void {
    if (this.heap.count === 0) return
    const sorted = this.rows.length === 0 ? this.heap.takeIfSorted() : undefined
    if (sorted !== undefined) {
      this.rows = sorted.rows
      this.positions = sorted.positions
      return
    }
    const rows = new Int32Array(this.count)
    const positions = new Float64Array(this.count)
    for (let i = 0; i < rows.length; i++) {
      positions[i] = this.position()
      rows[i] = this.pop()
    }
    this.rows = rows
    this.positions = positions
    this.count = rows.length
  }

  /** Puts the sorted messages back into the heap. */
  private unsort(): void {
    while (this.rows.length > 0) {
      const position = this.positions[this.head] as number
      this.heap.push(this.removeAt(this.head), position)
      this.count++
    }
  }

  /** The index of the first sorted place at or above `position`. */
  private indexOf(position: number): number {
    let low = 0
    let high = this.positions.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.positions[middle] as number) < position) low = middle + 1
      else high = middle
    }
    return low
  }
}
