// The order in which messages came back to the priority levels of a quorum queue. As in RabbitMQ, they
// are delivered again before all others, whatever their priorities are.

import type { ReadyList } from './ready-list.ts'

/** So many messages came back to one level, with none to another in between. */
interface Run {
  readonly list: ReadyList
  count: number
  next: Run | undefined
}

export class ReturnOrder {
  private head: Run | undefined = undefined
  private tail: Run | undefined = undefined

  add(list: ReadyList, count: number): void {
    const { tail } = this
    if (tail?.list === list) {
      tail.count += count
      return
    }
    this.tail = { list, count, next: undefined }
    if (tail === undefined) this.head = this.tail
    else tail.next = this.tail
  }

  // HOT: once per delivery from a quorum queue with priorities
  /** The level whose first message has come back and is next. Those that have left in another way are passed over. */
  first(): ReadyList | undefined {
    for (let run = this.head; run !== undefined; run = this.head) {
      const { list } = run
      if (run.count > 0 && list.size() > 0 && list.firstPosition() < list.deliveredTo) return list
      this.head = run.next
    }
    this.tail = undefined
    return undefined
  }

  /** The message was taken that `first` has meant, if there was one. */
  taken(): void {
    if (this.head !== undefined) this.head.count--
  }
}
