// What all jobs on the messages of a queue or stream share: each keeps to a rate, counts what it does and what it
// leaves out, and can be stopped. The kinds are in redrive.ts and stream-replay.ts.

import type { JobProgress, JobReason } from '../../../shared/bus/job-progress.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import type { ShardState } from '../state/shard-state.ts'

/** A job's timer calls it at this interval. */
const tickMs = 20

export type ReasonCode = JobReason['code']

const reasonTexts: Readonly<Record<ReasonCode, string>> = {
  no_destination: 'they never died, or their place is gone or closed to this job',
  unroutable: 'no route to a queue was found for them',
  refused: 'a queue that they go to is full, or is being deleted',
  alarm: 'memory or disk run short',
  own_stream: 'their route leads only back into the stream',
  retention: "the stream's retention deleted them before their turn",
  unreadable: 'they cannot be read: the log tells of damage, or retention has just deleted them',
  destination_deleted: 'the destination was deleted',
  stream_deleted: 'the stream was deleted',
  shutdown: 'the broker stops',
}

export function reasonOf(code: ReasonCode): JobReason {
  return { code, text: reasonTexts[code] }
}

/** The jobs of a shard. Only the last one of each queue is kept. */
export class Jobs {
  /** By the id of the queue. */
  private readonly last: Map<number, Job> = new Map()
  /** Those that work in every turn, the next one first. */
  private readonly eager: Set<Job> = new Set()

  of({ id }: QueueRecord): Job | undefined {
    return this.last.get(id)
  }

  add({ id }: QueueRecord, job: Job): void {
    this.last.set(id, job)
    if (job.turn !== undefined) this.eager.add(job)
  }

  /** Ends the job of a deleted queue. */
  forget({ id }: QueueRecord): void {
    this.last.get(id)?.cancel()
    this.last.delete(id)
  }

  /** Lets one job work, so that many hold up other clients no longer than one. Returns whether any did. */
  turn(): boolean {
    const { eager } = this
    if (eager.size === 0) return false
    for (const job of eager) {
      if (job.hasEnded) eager.delete(job)
      else if (job.turn?.() === true) {
        eager.delete(job)
        eager.add(job)
        return true
      }
    }
    return false
  }

  /** The node stops. The other jobs end with the timers of the shard. */
  finish(): void {
    for (const job of this.eager) job.end('shutdown')
  }
}

export abstract class Job implements TimerOwner {
  protected readonly state: ShardState
  protected moved = 0
  /** Messages whose fate is not known yet. The job counts as running as long as there are any. */
  protected underWay = 0
  /** How many messages the rate allows now. */
  protected allowance: number
  protected endedBecause: ReasonCode | undefined = undefined
  /** Messages per second; undefined for no limit. */
  private readonly rate: number | undefined
  private readonly skipped: Map<ReasonCode, number> = new Map()
  private lastTick: number
  private timer: number
  private isOver = false
  private isStopped = false

  constructor(state: ShardState, rate: number | undefined) {
    this.state = state
    this.rate = rate
    this.allowance = rate === undefined ? Number.POSITIVE_INFINITY : 0
    this.lastTick = state.clock.now
    this.timer = state.timers.add(state.clock.now, this, 0)
  }

  /** Does some of the work in a turn of the shard, and returns whether there was any. */
  turn?(): boolean
  /** Does some of the work at the interval of the timer, and returns how many messages it has looked at. */
  protected tick?(): number
  /** Frees what the job has read ahead. It takes no further messages. */
  protected abstract onEnd(): void
  protected abstract place(): Pick<JobProgress, 'action' | 'left' | 'next'>

  get hasEnded(): boolean {
    return this.isOver
  }

  progress(): JobProgress {
    const { endedBecause, moved, isStopped: stopped } = this
    const reasons = [...this.skipped].map(([code, count]) => ({ ...reasonOf(code), count }))
    const skipped = reasons.reduce((sum, { count }) => sum + count, 0)
    return {
      ...this.place(),
      running: !this.isOver || this.underWay > 0,
      stopped,
      moved,
      skipped,
      ...(skipped > 0 && { skippedBecause: reasons }),
      ...(endedBecause !== undefined && { endedBecause: reasonOf(endedBecause) }),
    }
  }

  /** Stops the job. Messages that are on their way still arrive. */
  cancel(): void {
    this.isStopped ||= !this.isOver
    this.end()
  }

  /** Ends the job, early if there is a `reason`. */
  end(reason?: ReasonCode): void {
    if (this.isOver) return
    this.endedBecause ??= reason
    this.isOver = true
    if (this.timer >= 0) this.state.timers.cancel(this.timer)
    this.onEnd()
  }

  /** Implements TimerOwner. */
  onTimer(): number {
    const { clock, timers } = this.state
    const { rate } = this
    this.timer = -1
    if (rate !== undefined) {
      const earned = (rate * (clock.now - this.lastTick)) / 1000
      this.allowance = Math.min(this.allowance + earned, Math.max(1, rate))
    }
    this.lastTick = clock.now
    const lookedAt = this.tick?.() ?? 0
    if (!this.isOver) this.timer = timers.add(clock.now + tickMs, this, 0)
    return 1 + lookedAt
  }

  protected skip(reason: ReasonCode, count = 1): void {
    this.skipped.set(reason, (this.skipped.get(reason) ?? 0) + count)
  }
}
