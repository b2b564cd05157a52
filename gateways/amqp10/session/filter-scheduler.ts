// Keeps the filters of links from holding up the other clients of a thread. A filter may take milliseconds for one
// message, and a shard sends thousands at once. So filters have a budget of time, and deliveries beyond it wait in
// a backlog of their link. The window of its connection limits how many those are.

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'

/** Other clients are served when filters have taken so many milliseconds. */
export const budgetMs = 1

/** What has come for one link, in order. */
export type Backlog = (() => void)[]

type Port = Pick<GatewayPort, 'afterWrites'>

export class FilterScheduler {
  private readonly port: Port
  /** They take turns, and the first is next. */
  private readonly backlogs = new Set<Backlog>()
  private spentMs = 0
  private hasStep = false

  constructor(port: Port) {
    this.port = port
  }

  /** Whether a filter may run now. If not, its work has to be given to `defer`. */
  admits(): boolean {
    return !this.hasStep
  }

  /** A filter has run for so long. */
  charge(ms: number): void {
    this.spentMs += ms
    if (this.spentMs >= budgetMs) this.planStep()
  }

  /** `work` must not throw. The owner of a backlog may empty it at any time. */
  defer(backlog: Backlog, work: () => void): void {
    backlog.push(work)
    this.backlogs.add(backlog)
  }

  private planStep(): void {
    if (this.hasStep) return
    this.hasStep = true
    this.port.afterWrites(this.step)
  }

  private readonly step = (): void => {
    const { backlogs } = this
    this.spentMs = 0
    for (const backlog of backlogs) {
      while (backlog.length > 0 && this.spentMs < budgetMs) backlog.shift()?.()
      backlogs.delete(backlog)
      if (backlog.length > 0) backlogs.add(backlog)
      if (this.spentMs >= budgetMs) break
    }
    this.hasStep = false
    if (this.spentMs >= budgetMs) this.planStep()
  }
}

const byPort = new WeakMap<Port, FilterScheduler>()

export function filterSchedulerOf(port: Port): FilterScheduler {
  const scheduler = byPort.get(port) ?? new FilterScheduler(port)
  byPort.set(port, scheduler)
  return scheduler
}
