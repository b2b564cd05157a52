// The time of day on which most nodes agree. Gateways end MQTT sessions and leaders drop messages for the
// whole cluster, so one node with a wrong clock must not decide what has expired.
//
// A clock is kept as its offset from this machine's monotonic one. That stays true when this node's own clock jumps.

import { skewMaxMs } from '../../../shared/clock.ts'

interface MemberClock {
  readonly offset: number
  /** How far the time that the member goes by is ahead of its clock. */
  readonly correction: number
}

export class ClusterClock {
  /** The last known leader of the registry. */
  leader = ''
  private readonly ownOffset: () => number
  /** By the names of the other members, also of those that are down. */
  private readonly clocks: Map<string, MemberClock> = new Map()
  private lastOffset: number | undefined

  constructor(ownOffset: () => number) {
    this.ownOffset = ownOffset
  }

  /** The clock of a node has shown `time` at some moment between `from` and `to`. So a slow answer changes nothing. */
  hear(name: string, time: number, from: number, to: number, correction = 0): void {
    const known = this.clocks.get(name)?.offset ?? this.ownOffset()
    const offset = Math.min(Math.max(known, time - to), time - from)
    this.clocks.set(name, { offset, correction })
  }

  forget(name: string): void {
    this.clocks.delete(name)
  }

  differsFromOwn(name: string): boolean {
    const own = this.ownOffset()
    return Math.abs((this.clocks.get(name)?.offset ?? own) - own) >= skewMaxMs
  }

  /** The median. */
  offset(): number {
    const own = this.ownOffset()
    const all = [own, ...Array.from(this.clocks.values(), ({ offset }) => offset)]
    if (all.length % 2 === 0) all.push(this.leadersOffset() ?? own)
    const median = all.sort((a, b) => a - b)[all.length >> 1] as number
    this.lastOffset = Math.abs(median - own) < skewMaxMs ? own : median
    return this.lastOffset
  }

  /** A tie is decided by the time that the leader has gone by so far, since its clock may be the wrong one. */
  private leadersOffset(): number | undefined {
    const clock = this.clocks.get(this.leader)
    return clock === undefined ? this.lastOffset : clock.offset + clock.correction
  }
}
