// The time of a shard, which is set once at the beginning of each turn.
//
// Deadlines in memory use a monotonic clock, so setting the wall clock does not move them. On disk
// are wall-clock times, because the monotonic clock begins anew with each start. Only a restart
// reads them. So if the wall clock is set, messages in memory expire as planned, and those that a
// later restart reads expire by the new wall clock.

export class ShardClock {
  /** Monotonic time in milliseconds. Only differences have a meaning. */
  now: number
  /** Wall-clock time in milliseconds since 1970. */
  wall: number

  constructor() {
    this.now = 0
    this.wall = 0
  }

  /** Sets the time at the beginning of a turn. A `now` that goes back is ignored. */
  set(now: number, wall: number): void {
    if (now > this.now) this.now = now
    this.wall = wall
  }

  /**
   * Converts the monotonic time `at` to a wall-clock time in whole milliseconds, to be written to
   * disk.
   */
  toWall(at: number): number {
    return Math.round(this.wall + (at - this.now))
  }

  /** Converts a wall-clock time that was read from disk to a monotonic time. */
  fromWall(wallAt: number): number {
    return this.now + (wallAt - this.wall)
  }
}
