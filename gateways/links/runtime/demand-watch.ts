// Finds out whether the consumers of federated queues have nothing to do. The shards are polled, with one
// request for all their queues, so that queues which are not federated pay nothing for it.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { LinkHost } from '../../host/link-host.ts'

export interface DemandListener {
  readonly queue: QueueRecord
  /** See the reply to `queueDemand`. */
  onDemand(demand: number): void
}

const intervalMs = 100
/** A queue that has got messages lately is polled more often, for so many times. */
const busyIntervalMs = 4
const busyPolls = 25

export class DemandWatch {
  private readonly host: LinkHost
  private readonly all: Set<DemandListener> = new Set()
  /** With the number of polls that are left. */
  private readonly busy: Map<DemandListener, number> = new Map()
  /** Those that wait for an answer are left out, so that requests do not pile up at a slow shard. */
  private readonly asked: Set<DemandListener> = new Set()
  private timer: NodeJS.Timeout | undefined
  private busyTimer: NodeJS.Timeout | undefined

  constructor(host: LinkHost) {
    this.host = host
  }

  add(listener: DemandListener): void {
    this.all.add(listener)
    this.timer ??= setInterval(() => this.poll(this.all), intervalMs)
  }

  remove(listener: DemandListener): void {
    this.all.delete(listener)
    this.busy.delete(listener)
    if (this.all.size > 0) return
    clearInterval(this.timer)
    this.timer = undefined
  }

  /** Its queue has got messages. */
  onProgress(listener: DemandListener): void {
    this.poll([listener])
    this.busy.set(listener, busyPolls)
    this.busyTimer ??= setTimeout(this.pollBusy, busyIntervalMs)
  }

  private readonly pollBusy = (): void => {
    this.poll(this.busy.keys())
    for (const [listener, left] of this.busy) {
      if (left > 1) this.busy.set(listener, left - 1)
      else this.busy.delete(listener)
    }
    this.busyTimer = this.busy.size > 0 ? setTimeout(this.pollBusy, busyIntervalMs) : undefined
  }

  private poll(listeners: Iterable<DemandListener>): void {
    const due = [...listeners].filter((each) => !this.asked.has(each))
    for (let shard = 0; shard < this.host.port.shardCount; shard++) {
      const there = due.filter(({ queue }) => queue.shard === shard)
      if (there.length > 0) this.ask(shard, there)
    }
  }

  private ask(shard: number, listeners: readonly DemandListener[]): void {
    for (const listener of listeners) this.asked.add(listener)
    const op = { op: 'queueDemand', queues: listeners.map(({ queue }) => queue.id) } as const
    this.host.port.request(shard, op, {
      onReply: (answer) => {
        for (const [i, listener] of listeners.entries()) {
          this.asked.delete(listener)
          if (answer.error === undefined) listener.onDemand(answer.demands[i] as number)
        }
      },
    })
    this.host.flushSoon()
  }
}
