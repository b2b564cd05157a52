// Tells roughly when the messages came that a queue has on disk only. Of those in memory each knows its
// time. Here one of many is kept, so that a backlog of any length takes a few hundred bytes.

const capacity = 64

export class ArrivalMarks {
  private readonly positions: number[] = []
  private readonly times: number[] = []
  /** So many milliseconds are between two marks at least. */
  private gap = 1

  /**
   * The message at `position` came at `time`; 0: nobody knows. To be called in rising order of
   * positions.
   */
  note(position: number, time: number): void {
    const { positions, times } = this
    if (times.length > 0 && time - (times.at(-1) as number) < this.gap) return
    if (times.length === capacity) this.thinOut()
    positions.push(position)
    times.push(time)
  }

  /**
   * When the message at `position` came, or a little earlier: at most a thirtieth of the time since
   * the first mark. 0: nobody knows.
   */
  at(position: number): number {
    const { positions, times } = this
    const after = positions.findIndex((marked) => marked > position)
    return times[(after < 0 ? positions.length : after) - 1] ?? 0
  }

  /** Takes over the marks that `later` has for the messages from `position` on. */
  append(later: ArrivalMarks, position: number): void {
    later.forgetBefore(position)
    for (const [i, marked] of later.positions.entries())
      this.note(Math.max(marked, position), later.times[i] as number)
  }

  /** Forgets messages before `position`. */
  forgetBefore(position: number): void {
    const { positions, times } = this
    let passed = 0
    while (passed + 1 < positions.length && (positions[passed + 1] as number) <= position) passed++
    if (passed === 0) return
    positions.splice(0, passed)
    times.splice(0, passed)
  }

  /** Makes the gap as wide as it has to be for half as many marks, and drops those between. */
  private thinOut(): void {
    const { positions, times } = this
    // Only the first can be unknown, after a restart.
    const [first = 0, last = 0] = [times[0] || times[1], times.at(-1)]
    this.gap = Math.max(this.gap, ((last - first) * 2) / capacity)
    let kept = 1
    for (let i = 1; i < times.length; i++) {
      if ((times[i] as number) - (times[kept - 1] as number) < this.gap) continue
      positions[kept] = positions[i] as number
      times[kept] = times[i] as number
      kept++
    }
    positions.length = kept
    times.length = kept
  }
}
