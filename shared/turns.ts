// Long work on the thread that answers all requests. It is done a few milliseconds at a time, and the other
// requests have their turn in between.

import type { Gradual } from '../../shared/gradual.ts'

const turnMs = 5
/** Steps between two looks at the clock. */
const stepsPerLook = 16

let lastTurn: Promise<void> = Promise.resolve()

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
  lastTurn = lastTurn.then(() => new Promise((resolve) => setImmediate(resolve)))
  return lastTurn
}
