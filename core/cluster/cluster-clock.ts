// The time of day on which most nodes agree. Gateways end MQTT sessions and leaders drop messages for the
// whole cluster, so one node with a wrong clock must not decide what has expired.
//
// A clock is kept as its offset from this machine's monotonic one. That stays true when this node's own clock jumps.

import { skewMaxMs } from '../../shared/clock.ts'

export class ClusterClock {
  /** The last known leader of the registry. */
  leader = ''
  private readonly ownOffset: () => number
  /** By the names of the other members, also of those that are down. */
  private readonly offsets: Map<string, number> = new Map()
  /** How far the time that each of them goes by is ahead of its clock. */
  private readonly corrections: Map<string, number> = new Map()
  private lastOffset: number | undefined

  constructor(ownOffset: () => number) {
    this.ownOffset = ownOffset
  }

  /** The clock of a node has shown `time` at some moment between `from` and `to`. So a slow answer changes nothing. */
  hear(name: string, time: number, from: number, to: number, correction = 0): void {
    this.corrections.set(name, correction)
    const known = this.offsets.get(name) ?? this.ownOffset()
    this.offsets.set(name, Math.min(Math.max(known, time - to), time - from))
  }

  forget(name: string): void {
    this.offsets.delete(name)
    this.corrections.delete(name)
  }

  differsFromOwn(name: string): boolean {
    const own = this.ownOffset()
    return Math.abs((this.offsets.get(name) ?? own) - own) >= skewMaxMs
  }

  /** The median. */
  offset(): number {
    const own = this.ownOffset()
    const all = [own, ...this.offsets.values()]
    if (all.length % 2 === 0) all.push(this.leadersOffset() ?? own)
    const median = all.sort((a, b) => a - b)[all.length >> 1] as number
    this.lastOffset = Math.abs(median - own) < skewMaxMs ? own : median
    return this.lastOffset
  }

  /** A tie is decided by the time that the leader has gone by so far, since its clock may be the wrong one. */
  private leadersOffset(): number | undefined {
    const { leader } = this
    const offset = this.offsets.get(leader)
    return offset === undefined ? this.lastOffset : offset + (this.corrections.get(leader) ?? 0)
  }
}
