// Counts deliveries and errors for the metrics, since no shard sees them. The connections of a thread add
// to one tally, and the first that does reports it a moment later, or when it closes.

import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { SessionHost } from '../../host/protocol.ts'

const reportMs = 500

interface Tally {
  delivered: number
  /** By response code. */
  readonly errors: Map<number, number>
  /** Until then, a connection is about to report it. */
  dueAt: number
}

const tallies = new WeakMap<GatewayPort, Tally>()

export class Counts {
  /** When to call `report`; Infinity if another connection will, or nothing was counted. */
  reportAt: number = Number.POSITIVE_INFINITY
  private readonly host: SessionHost
  private readonly tally: Tally

  constructor(host: SessionHost) {
    this.host = host
    this.tally = tallies.getOrInsertComputed(host.port, () => ({
      delivered: 0,
      errors: new Map(),
      dueAt: 0,
    }))
  }

  // HOT: once per chunk
  onDelivered(messages: number): void {
    this.tally.delivered += messages
    this.plan()
  }

  onError(code: number): void {
    const { errors } = this.tally
    errors.set(code, (errors.get(code) ?? 0) + 1)
    this.plan()
  }

  report(): void {
    if (this.reportAt === Number.POSITIVE_INFINITY) return
    const { tally } = this
    const { delivered, errors } = tally
    this.host.port.notify(registryShard, { op: 'streamCounts', delivered, errors: [...errors] })
    tally.delivered = 0
    errors.clear()
    tally.dueAt = 0
    this.reportAt = Number.POSITIVE_INFINITY
  }

  private plan(): void {
    const now = this.host.now()
    if (now < this.tally.dueAt) return
    this.tally.dueAt = now + reportMs
    this.reportAt = Math.min(this.reportAt, this.tally.dueAt)
  }
}
