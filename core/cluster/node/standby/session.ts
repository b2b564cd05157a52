// What a standby does while it has a connection. It polls all groups in *rounds*. The answers to a round have all that
// the primary had confirmed when the round began, so the lag is the time since then, on the standby's own clock.
//
// Only whole rounds reach the files. While any group needs a copy, the rounds gather in one spool, so the primary has to
// remember no more for a long copy than for one round.

import { setTimeout as delay } from 'node:timers/promises'
import type { Log } from '../../../../shared/log.ts'
import { registryGroup } from '../../../../shared/placement.ts'
import { freeBytes } from '../../../store/files/free-space.ts'
import type { BlockId } from '../../../store/format/feed-record.ts'
import { isBefore } from '../../../store/format/feed-record.ts'
import type { SnapshotPart } from '../../replica/snapshot.ts'
import { CopyProgress } from '../copy-progress.ts'
import type { Channel, Channels } from './channels.ts'
import type { Spool } from './spool.ts'
import type { StandbyStore } from './standby-store.ts'
import type { Block, Opening, Poll, PollEnd } from './wire.ts'

export interface Round {
  /** By `performance.now`. */
  readonly beganAt: number
  readonly primaryClock: number
}

export interface SessionParts {
  readonly channels: Channels
  readonly store: StandbyStore
  readonly dataDir: string
  readonly log: Log
  readonly lagMs: () => number | undefined
  /** The files have all of this round. */
  readonly onApplied: (round: Round) => void
}

interface Copy {
  readonly progress: CopyProgress
  /** It is known when all files have come. */
  exactAt?: BlockId
  /** A poll has ended since then, and the spool reaches that block. */
  isExact?: boolean
}

/** A round begins at most so often. */
const roundMs = 100
/** The leader of a group may change, which is no reason to give up a copy. */
const pollAttempts = 5
const retryMs = 500

export class Session {
  private readonly parts: SessionParts
  /** The last block that was received of each group. It is undefined while a copy has not begun. */
  private readonly positions: (BlockId | undefined)[]
  private readonly polls: Map<number, Channel> = new Map()
  private readonly copies: Map<number, Copy> = new Map()
  private readonly tasks: Set<Promise<void>> = new Set()
  private spool: Spool
  private stepping: Promise<void> | undefined
  private failure: unknown

  constructor(parts: SessionParts) {
    this.parts = parts
    this.positions = parts.store.positions()
    this.spool = parts.store.newSpool()
  }

  get isCopying(): boolean {
    return this.copies.size > 0
  }

  /** Throws when the connection ends, and nothing writes to the files any more. */
  async run(): Promise<never> {
    try {
      for (;;) {
        const pause = delay(roundMs)
        this.endRound(await this.round())
        await pause
      }
    } catch (error) {
      this.fail(error)
      await Promise.all(this.tasks)
      this.spool.close()
      throw this.failure
    }
  }

  private fail(error: unknown): void {
    this.failure ??= error
    this.parts.channels.close()
  }

  /** Runs beside the rounds. Its error ends the session. */
  private begin(work: Promise<void>): Promise<void> {
    const task = work.catch((error) => this.fail(error)).finally(() => this.tasks.delete(task))
    this.tasks.add(task)
    return task
  }

  /** The registry comes last, so that it knows every queue of which the other groups have messages. */
  private async round(): Promise<Round> {
    const beganAt = performance.now()
    const others = [...this.positions.keys()].filter((group) => group !== registryGroup)
    const times: number[] = []
    const poll = async (group: number): Promise<void> => void times.push(await this.poll(group))
    await Promise.all(others.map((group) => this.begin(poll(group))))
    await poll(registryGroup)
    return { beganAt, primaryClock: Math.min(...times) }
  }

  private endRound(round: Round): void {
    const { store, log, onApplied } = this.parts
    if (this.failure !== undefined) throw this.failure
    if (this.stepping !== undefined) return
    if (this.copies.values().some(({ isExact }) => !isExact)) return
    if (this.spool.isEmpty && !this.isCopying) return onApplied(round)
    for (const { progress } of this.copies.values())
      log.info('a copy of the data of the primary is complete', progress.amounts)
    this.copies.clear()
    const step = store.step(this.spool)
    this.spool = store.newSpool()
    this.stepping = this.begin(
      step.then(() => {
        this.stepping = undefined
        onApplied(round)
      }),
    )
  }

  /** Returns the time of the primary. */
  private async poll(group: number): Promise<number> {
    const { channels } = this.parts
    for (let attempt = 1; ; attempt++) {
      const opening: Opening = { purpose: 'changes', group }
      const channel = this.polls.getOrInsertComputed(group, () => channels.open(opening))
      try {
        return await this.pollOn(channel, group)
      } catch (error) {
        if (attempt === pollAttempts || !channels.isOpen) throw error
        channel.close()
        this.polls.delete(group)
        await delay(retryMs)
      }
    }
  }

  private async pollOn(channel: Channel, group: number): Promise<number> {
    const [after, copy] = [this.positions[group], this.copies.get(group)]
    const exactAt = copy?.exactAt
    await channel.send({ after, lagMs: this.parts.lagMs() } satisfies Poll)
    let answer = await channel.receive<Block | PollEnd>()
    for (; 'ops' in answer; answer = await channel.receive()) {
      this.spool.add(group, answer)
      this.positions[group] = answer.id
    }
    if (copy === undefined && (answer.isGone || after === undefined)) this.beginCopy(group)
    else if (answer.isGone) {
      const text = 'the primary writes faster than the changes come here during a copy'
      this.fail(new Error(`${text}: use a faster link, or raise standby.buffer there`))
      throw this.failure
    } else if (copy !== undefined && exactAt !== undefined)
      copy.isExact = !isBefore(this.positions[group] as BlockId, exactAt)
    return answer.time
  }

  private beginCopy(group: number): void {
    const { log, dataDir } = this.parts
    if (!this.isCopying) log.info('this standby copies the data from its primary')
    const copy: Copy = { progress: new CopyProgress(log, () => freeBytes(dataDir), 'the primary') }
    // The files skip blocks from before their copy, but the rows of a single node would replace later ones.
    if (this.positions.length === 1) this.spool.clear()
    this.positions[group] = undefined
    this.copies.set(group, copy)
    void this.begin(this.copy(group, copy))
  }

  private async copy(group: number, copy: Copy): Promise<void> {
    const { channels, store } = this.parts
    await this.stepping
    const channel = channels.open({ purpose: 'copy', group } satisfies Opening)
    const receive = async (): Promise<SnapshotPart> => {
      const part = await channel.receive<SnapshotPart>()
      if ('ask' in part && part.ask === 'begin') this.positions[group] = part.after
      return part
    }
    copy.exactAt = await store.receiveCopy(group, { receive, answer: channel.send }, copy.progress)
    channel.close()
  }
}
