// Decides by chance who moves next. A task stands for a thread or for one direction of a socket. Each
// stalls now and then, so orders that a real machine shows once in a month are common here.

import type { Random } from '../random.ts'

/** Tasks that die or freeze together. */
export class Process {
  isAlive = true
  frozenUntil = 0
  readonly atEnd: (() => void)[] = []

  end(): void {
    this.isAlive = false
    for (const cleanUp of this.atEnd.splice(0)) cleanUp()
  }
}

/** Each `yield` ends a step of the task. */
export type Task = Generator<void, void>

interface Running {
  readonly process: Process
  readonly task: Task
  stalledUntil: number
}

const epoch = 1_700_000_000_000
const stallChance = 0.0003

export class Scheduler {
  readonly random: Random
  readonly trace: string[] = []
  private time = 1000
  private readonly running: Running[] = []

  constructor(random: Random) {
    this.random = random
  }

  readonly now = (): number => this.time
  readonly wall = (): number => epoch + this.time

  note(text: string): void {
    this.trace.push(`${this.time} ${text.trimEnd()}`)
  }

  start(process: Process, task: Task): void {
    this.running.push({ process, task, stalledUntil: 0 })
  }

  repeat(process: Process, step: () => void): void {
    this.start(process, repeated(step))
  }

  /** Waits for the condition, but no longer than `ms`. Returns whether it holds. */
  *until(
    condition: () => boolean,
    ms: number = Number.POSITIVE_INFINITY,
  ): Generator<void, boolean> {
    for (const end = this.time + ms; !condition(); yield) if (this.time >= end) return false
    return true
  }

  *sleep(ms: number): Task {
    yield* this.until(() => false, ms)
  }

  /** Runs all tasks until `main` has ended. It gets one step in each millisecond, and the others do on average. */
  run(main: Generator<void, unknown>): void {
    for (; main.next().done !== true; this.time++)
      for (let left = this.running.length; left > 0; left--) this.step()
  }

  /** Stalls many tasks at once, as on a machine that is busy with a takeover. */
  disturb(): void {
    for (const each of this.running) if (this.random.chance(0.15)) this.stall(each)
  }

  private stall(running: Running): void {
    running.stalledUntil = this.time + this.random.below(2 ** this.random.between(3, 8))
  }

  private step(): void {
    const { random, running, time } = this
    const index = random.below(running.length)
    const chosen = running[index] as Running
    const { process, task, stalledUntil } = chosen
    if (time < stalledUntil || time < process.frozenUntil) return
    if (random.chance(stallChance)) this.stall(chosen)
    if (!process.isAlive || task.next().done === true) running.splice(index, 1)
  }
}

function* repeated(step: () => void): Task {
  for (; ; yield) step()
}
