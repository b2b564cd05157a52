// Judges the nats-server of this node by what the leaders of the streams say of it. After an error of its disk,
// a nats-server keeps running but stores nothing until it is started again.

import type { ServerState } from '../feed/server-state.ts'
import { ConditionTimer } from './condition-timer.ts'

export interface ServerSample {
  readonly state: ServerState
  /** This node is connected to its server and hears a majority, so silence has no other explanation. */
  readonly shouldBeHeard: boolean
  readonly isOtherCurrent: boolean
  readonly lacksRoom: boolean
  readonly timesDiskFull: number
}

/** Samples are at most about so far apart. */
const gapMs = 2000
/** Twice as long as an election in JetStream may take. */
const silenceMs = 18_000
/** The same for a server that has probably failed on a full disk, once there is room again. */
const afterFullDiskMs = 1000

export class ServerWatch {
  /** Whether the server has what is committed, and so counts for the majority. */
  isCurrent = false
  /** It is not current, and an election, during which no server is, does not explain that. */
  isLeftBehind = true
  private readonly allSilentMs: number
  private readonly behind: ConditionTimer = new ConditionTimer(gapMs)
  private readonly silent: ConditionTimer = new ConditionTimer(gapMs)
  private readonly alone: ConditionTimer = new ConditionTimer(gapMs)
  private readonly overtaken: ConditionTimer = new ConditionTimer(gapMs)
  private lackedRoom = false
  /** How often the disk had been full when the server was last started again. */
  private timesDiskFull = 0

  /** `number` is that of the node, by which the nodes take turns. */
  constructor(number: number) {
    // If all servers are silent, they are probably overloaded, and restarts would only cost further elections.
    this.allSilentMs = silenceMs * (2 + number)
  }

  /** Returns whether the server has to be started again now. */
  look(sample: ServerSample, now: number): boolean {
    const isSilent = this.isSilentTooLong(sample, now)
    // A server that has failed on a full disk may go on answering as if it were in sync.
    const mayHaveFailed = sample.timesDiskFull > this.timesDiskFull
    if (mayHaveFailed && sample.isOtherCurrent) this.isCurrent = false
    const overtakenMs = this.overtaken.observe(!this.isCurrent && sample.isOtherCurrent, now)
    this.isLeftBehind =
      !this.isCurrent && (this.isLeftBehind || mayHaveFailed || overtakenMs > 2 * gapMs)
    if (!isSilent && (!mayHaveFailed || sample.lacksRoom)) return false
    if (!sample.lacksRoom) this.timesDiskFull = sample.timesDiskFull
    for (const timer of [this.silent, this.alone]) timer.observe(false, now)
    this.lackedRoom = false
    return true
  }

  private isSilentTooLong(
    { state, shouldBeHeard, isOtherCurrent, lacksRoom }: ServerSample,
    now: number,
  ): boolean {
    // One bad answer means little: the leader of a stream may just be moving.
    if (this.behind.observe(state !== 'current', now) > 0) this.isCurrent = false
    else if (state === 'current') this.isCurrent = true
    if (lacksRoom || state === 'current') this.lackedRoom = lacksRoom
    const isSilent = state === 'silent' && shouldBeHeard
    const silentMs = this.silent.observe(isSilent, now)
    const aloneMs = this.alone.observe(isSilent && isOtherCurrent, now)
    const aloneMaxMs = this.lackedRoom && !lacksRoom ? afterFullDiskMs : silenceMs
    return silentMs > this.allSilentMs || aloneMs > aloneMaxMs
  }
}
