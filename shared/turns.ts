// Divides work that has no turn loop around it, such as HTTP requests or what a node relays, among the rounds of the
// event loop. So the thread serves everybody else in between.

import type { Gradual } from './gradual.ts'

/** Lets only some steps run in each round of the event loop. */
export class RoundBudget {
  private readonly stepsPerRound: number
  private readonly waiting: (() => void)[] = []
  private taken = 0
  private isPlanned = false

  constructor(stepsPerRound: number) {
    this.stepsPerRound = stepsPerRound
  }

  /** Returns false if this round has had all its steps. */
  take(): boolean {
    if (this.taken === this.stepsPerRound) return false
    this.taken++
    this.planRound()
    return true
  }

  /** Calls `retry` in a later round, in the order of these calls. */
  wait(retry: () => void): void {
    this.waiting.push(retry)
    this.planRound()
  }

  run(step: () => void): void {
    if (this.take()) step()
    else this.wait(() => this.run(step))
  }

  private planRound(): void {
    if (!this.isPlanned) setImmediate(this.beginRound)
    this.isPlanned = true
  }

  private readonly beginRound = (): void => {
    const retries = this.waiting.splice(0, this.stepsPerRound)
    this.taken = 0
    this.isPlanned = false
    if (this.waiting.length > 0) this.planRound()
    for (const retry of retries) retry()
  }
}

const turnMs = 5
/** Steps between two looks at the clock. */
const stepsPerLook = 16

const turns = new RoundBudget(1)

/** Does all the work. What takes less than a turn is done at once. */
export async function inTurns<T>(work: Gradual<T>): Promise<T> {
  for (;;) {
    const end = performance.now() + turnMs
    do {
      for (let i = 0; i < stepsPerLook; i++) {
        const step = work.next()
        if (step.done === true) return step.value
      }
    } while (performance.now() < end)
    await nextTurn()
  }
}

/** The pieces of a text that takes long to make. */
export async function* textInTurns(pieces: Generator<string | undefined>): AsyncGenerator<string> {
  let end = performance.now() + turnMs
  for (const piece of pieces) {
    if (piece !== undefined) yield piece
    if (performance.now() < end) continue
    await nextTurn()
    end = performance.now() + turnMs
  }
}

/** Resolves when everybody else was served. Of those who wait, only one goes on at a time. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => turns.wait(resolve))
}
