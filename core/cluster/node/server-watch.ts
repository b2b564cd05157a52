// Judges the nats-server of this node by what the leaders of the streams say of it. After an error of its disk,
// a nats-server keeps running but stores nothing until it is started again.

import type { ServerState } from '../nats/server-state.ts'
import { ConditionTimer } from './condition-timer.ts'

export interface ServerSample {
  readonly state: ServerState
  /** This node has opened the feeds, and is connected to its server. */
  readonly isConnected: boolean
  readonly hasMajority: boolean
  readonly isAdopted: boolean
  readonly isOtherCurrent: boolean
  readonly lacksRoom: boolean
  readonly timesDiskFull: number
}

/** Samples are at most about so far apart. */
const gapMs = 2000
/** Twice as long as an election in JetStream may take. */
const silenceMs = 18_000
/** An adopted server gets only as long as one election. A needless restart does little harm, since it happens once. */
const adoptedSilenceMs = 9000
/** Instead of `silenceMs`, for a server that has probably failed on a full disk, once there is room again. */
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
  private wasHeard = false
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

  private isSilentTooLong(sample: ServerSample, now: number): boolean {
    const { state, isOtherCurrent, lacksRoom } = sample
    // One bad answer means little: the leader of a stream may just be moving.
    if (this.behind.observe(state !== 'current', now) > 0) this.isCurrent = false
    else if (state === 'current') this.isCurrent = true
    if (lacksRoom || state === 'current') this.lackedRoom = lacksRoom
    this.wasHeard ||= state !== 'silent'
    // An adopted server has had its time to start. It may have failed on a full disk, or hang in its shutdown.
    const isSuspect = sample.isAdopted && !this.wasHeard
    const isSilent = state === 'silent' && sample.hasMajority && (sample.isConnected || isSuspect)
    const silentMs = this.silent.observe(isSilent, now)
    const aloneMs = this.alone.observe(isSilent && isOtherCurrent, now)
    const aloneMaxMs = this.lackedRoom && !lacksRoom ? afterFullDiskMs : silenceMs
    return silentMs > (isSuspect ? adoptedSilenceMs : this.allSilentMs) || aloneMs > aloneMaxMs
  }
}
