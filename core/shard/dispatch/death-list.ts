// Messages that wait to be dead-lettered, in the order in which they have died.

import type { MessageTable } from '../../model/message/message-table.ts'
import type { DyingQueue } from '../../model/queue/death.ts'
import type { Attempt, CopyLimit } from '../state/copy-limit.ts'
import type { Death } from './open-death.ts'

export class DeathList {
  /** Those from index `head` on wait. */
  private deaths: Death[] = []
  private head = 0

  get first(): Death | undefined {
    return this.deaths[this.head]
  }

  push(death: Death): void {
    this.deaths.push(death)
  }

  removeFirst(): void {
    if (++this.head === this.deaths.length) this.deaths = []
    else if (this.head > 4096 && this.head * 2 > this.deaths.length)
      this.deaths.splice(0, this.head)
    else return
    this.head = 0
  }

  some(matches: (death: Death) => boolean): boolean {
    return this.deaths.findLastIndex(matches) >= this.head
  }
}

/** The dead letters that the CopyLimit holds back. Each queue has a list of its own, so that the others go on. */
export class HeldDeaths {
  private readonly limit: CopyLimit
  private readonly messages: MessageTable
  private readonly lists: Map<DyingQueue, DeathList> = new Map()
  /** The queues whose dead letters are to be tried again. The last one is next. */
  private untried: DyingQueue[] = []
  private triedVersion = -1
  /** The queues whose first dead letter was held back while another queue had its message, with its row. */
  private readonly sharing: Map<DyingQueue, number> = new Map()
  private checkedTick = -1

  constructor(limit: CopyLimit, messages: MessageTable) {
    this.limit = limit
    this.messages = messages
  }

  has(queue: DyingQueue): boolean {
    return this.lists.has(queue)
  }

  add(death: Death): void {
    const list = this.lists.get(death.queue) ?? new DeathList()
    this.lists.set(death.queue, list)
    if (list.first === undefined) this.noteSharing(death)
    list.push(death)
  }

  /** Tries the next dead letter that may be able to go on. Returns false if there is none, or no room for it. */
  tryNext(send: (death: Death) => Attempt): boolean {
    const { lists } = this
    if (lists.size === 0) return false
    if (this.untried.length === 0) this.findUntried()
    const queue = this.untried.at(-1)
    if (queue === undefined) return false
    const list = lists.get(queue) as DeathList
    const death = list.first as Death
    const attempt = send(death)
    this.sharing.delete(queue)
    if (attempt === 'heldBack') this.noteSharing(death)
    if (attempt === 'handled') list.removeFirst()
    if (list.first === undefined) lists.delete(queue)
    if (list.first === undefined || attempt === 'heldBack') this.untried.pop()
    return attempt !== 'lacksRoom'
  }

  private noteSharing({ queue, row }: Death): void {
    if (this.messages.isShared(row)) this.sharing.set(queue, row)
  }

  /** An attempt has to find the route again, so it is made only if something has changed for the dead letter. */
  private findUntried(): void {
    const { ticks, version } = this.limit
    if (version !== this.triedVersion) this.untried = [...this.lists.keys()]
    else if (ticks !== this.checkedTick) {
      for (const [queue, row] of this.sharing)
        if (!this.messages.isShared(row)) this.untried.push(queue)
    }
    this.triedVersion = version
    this.checkedTick = ticks
  }
}
