// Leads a migration through its phases (shared/links/migration.ts). Each can be begun again after a crash.

import type { Migration, MigrationPhase } from '../../../shared/links/migration.ts'
import type { Joint } from './joint.ts'
import type { Outbox } from './outbox.ts'
import type { VhostMove } from './vhost-move.ts'
import { sumOf } from './vhost-move.ts'

export interface Conducted {
  readonly joint: Joint
  readonly outbox: Outbox
  /** Connects to the old broker when it is first called. Some phases do without that. */
  move(): Promise<VhostMove>
}

export interface Baton {
  state(): Migration
  /** Resolves when the state is on disk. */
  saved(): Promise<void>
  /** Does nothing if an operator has asked for another phase meanwhile. */
  advance(from: MigrationPhase, to: MigrationPhase): Promise<void>
  waitFor(reasons: readonly string[]): void
}

const pauseMs = 50
/** For so long, a broker may still count messages that have left, so operators are not told of them. */
const statisticsLagMs = 15_000
const passesMax = 6
const checkMs = 1000
/** A backlog of this size moves so quickly that publishers may wait for it. */
const smallBacklog = 2000

export class Conductor {
  private readonly baton: Baton
  private readonly vhosts: readonly Conducted[]
  private checkedSince: number | undefined

  constructor(baton: Baton, vhosts: readonly Conducted[]) {
    this.baton = baton
    this.vhosts = vhosts
  }

  async run(): Promise<void> {
    const steps: Partial<Record<MigrationPhase, () => Promise<MigrationPhase>>> = {
      joined: () => this.pause(pauseMs).then(() => 'joined'),
      finishing: () => this.fetchBacklogs(),
      closing: () => this.close(),
      releasing: () => this.release(),
      switching: () => this.switchOver(),
      checking: () => this.check(),
      undoing: () => this.undo(),
    }
    for (;;) {
      await this.baton.saved()
      const { phase } = this.baton.state()
      const step = steps[phase]
      if (step === undefined) return
      const next = await step()
      if (next !== phase) await this.baton.advance(phase, next)
    }
  }

  private async fetchBacklogs(): Promise<MigrationPhase> {
    await this.untilSmall('finishing', () => this.total((move) => move.fetchRest()))
    return 'closing'
  }

  private async close(): Promise<MigrationPhase> {
    await this.each((move) => move.cutOff())
    const fetch = (): Promise<number> => this.total((move) => move.fetchRest())
    await this.each(async (move) => move.adopt(await move.leftThere()))
    await this.untilNone(fetch)
    await this.each((move) => move.onClosed())
    return 'releasing'
  }

  private async release(): Promise<MigrationPhase> {
    this.beginRelease()
    await this.untilSmall('releasing', async () => {
      const waiting = await sumOf(this.vhosts.map(({ outbox }) => outbox.waiting()))
      if (waiting > smallBacklog) await this.pause(checkMs)
      return waiting
    })
    return 'switching'
  }

  private async switchOver(): Promise<MigrationPhase> {
    this.beginRelease()
    while (!(await this.deleteOutboxes())) await this.pause(pauseMs / 10)
    return this.baton.state().isAbandoned === true ? 'finished' : 'checking'
  }

  /** Only the old broker's own statistics have the messages that it holds back, as for a delay. They lag. */
  private async check(): Promise<MigrationPhase> {
    await this.total((move) => move.fetchRest())
    const reasons = await Promise.all(this.vhosts.map((each) => reasonsToWait(each)))
    this.checkedSince ??= performance.now()
    if (performance.now() - this.checkedSince > statisticsLagMs) this.baton.waitFor(reasons.flat())
    if (reasons.flat().length > 0 && !this.baton.state().isForced) {
      await this.pause(checkMs)
      return 'checking'
    }
    await this.each((move) => move.leave(false))
    return 'finished'
  }

  private async undo(): Promise<MigrationPhase> {
    const giveBack = (): Promise<number> => this.total((move) => move.giveBack())
    const { isForced } = this.baton.state()
    await this.untilNone(giveBack)
    const held = await sumOf(this.vhosts.map(({ joint }) => joint.heldHere()))
    this.baton.waitFor(held > 0 ? [`${held} messages here are delayed or unacknowledged`] : [])
    if ((held > 0 && !isForced) || !(await this.deleteOutboxes())) {
      await this.pause(held > 0 ? checkMs : pauseMs)
      return 'undoing'
    }
    await giveBack()
    await this.each((move) => move.leave(true))
    return 'undone'
  }

  /** It also ends if messages come as fast as they move. */
  private async untilSmall(phase: MigrationPhase, pass: () => Promise<number>): Promise<void> {
    for (let before = Infinity; this.baton.state().phase === phase;) {
      const found = await pass()
      if (found <= smallBacklog || found >= before) return
      before = found
    }
  }

  /**
   * A dead letter can go from a queue that is still to be looked at into one that was, so one pass proves nothing.
   * But delayed exchanges, and clients that are left, may never stop, and publishes wait meanwhile.
   */
  private async untilNone(pass: () => Promise<number>): Promise<void> {
    for (let clean = 0, passes = 0; clean < 2 && passes < passesMax; passes++) {
      clean = (await pass()) === 0 ? clean + 1 : 0
      await this.pause(pauseMs)
    }
  }

  private beginRelease(): void {
    for (const { outbox } of this.vhosts) outbox.release()
  }

  private async deleteOutboxes(): Promise<boolean> {
    return (await Promise.all(this.vhosts.map(({ outbox }) => outbox.delete()))).every(Boolean)
  }

  private async each(work: (move: VhostMove) => Promise<unknown>): Promise<void> {
    await Promise.all(this.vhosts.map(async (each) => work(await each.move())))
  }

  private total(count: (move: VhostMove) => Promise<number>): Promise<number> {
    return sumOf(this.vhosts.map(async (each) => count(await each.move())))
  }

  private async pause(ms: number): Promise<void> {
    await this.vhosts[0]?.joint.pause(ms)
  }
}

async function reasonsToWait({ joint, move }: Conducted): Promise<string[]> {
  const { name } = joint.vhost
  const left = await (await move()).leftThere()
  const delayed = await joint.old.delayedMessages(name)
  return [
    ...left.map(
      (queue) =>
        `queue '${queue.name}' in vhost '${name}' still has ${queue.messages} messages there`,
    ),
    ...(delayed > 0
      ? [`the exchanges in vhost '${name}' still delay ${delayed} messages there`]
      : []),
  ]
}
