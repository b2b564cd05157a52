// Keeps the filters of links from holding up the other clients of a thread. A filter may take milliseconds for one
// message, and a shard sends thousands at once. So the filters of a thread have a budget of time, and deliveries beyond
// it wait for a step of the slice scheduler. The window of their connection limits how many those are.

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import type { SessionHost } from '../../host/protocol.ts'

/** Other clients are served when filters have taken so many milliseconds. */
export const budgetMs = 1

type Host = Pick<SessionHost, 'port' | 'deferReplay'>

/** What the filters of each thread have taken since the last step began. */
const budgets = new WeakMap<GatewayPort, { spentMs: number }>()

/** What has come for one link with a filter, in order. */
export class FilterBacklog {
  private readonly host: Host
  private readonly budget: { spentMs: number }
  private readonly waiting: (() => void)[] = []
  private hasStep = false

  constructor(host: Host) {
    this.host = host
    this.budget = budgets.get(host.port) ?? { spentMs: 0 }
    budgets.set(host.port, this.budget)
  }

  get isEmpty(): boolean {
    return this.waiting.length === 0
  }

  /** Whether the filter may run now. If not, its work has to be given to `defer`. */
  admits(): boolean {
    return this.isEmpty && this.budget.spentMs < budgetMs
  }

  /** The filter has run for so long. */
  charge(ms: number): void {
    this.budget.spentMs += ms
  }

  /** `work` must not throw. */
  defer(work: () => void): void {
    this.waiting.push(work)
    this.planStep()
  }

  /** Does all the work that waits, at once. */
  finish(): void {
    for (const work of this.waiting.splice(0)) work()
  }

  private planStep(): void {
    if (this.hasStep || this.isEmpty) return
    this.hasStep = true
    this.host.deferReplay(this.step)
  }

  private readonly step = (): void => {
    const { budget, waiting } = this
    budget.spentMs = 0
    while (waiting.length > 0 && budget.spentMs < budgetMs) waiting.shift()?.()
    this.hasStep = false
    this.planStep()
  }
}
