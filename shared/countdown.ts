// Shards and sessions use callbacks instead of promises, since they work in turns. This is their `Promise.all`.

/** Begins `work` for each item, and calls `done` when all have finished, or at once if there are none. */
export function forAll<T>(
  items: Iterable<T>,
  work: (item: T, finished: () => void) => void,
  done: () => void,
): void {
  let open = 1
  const finished = (): void => {
    if (--open === 0) done()
  }
  for (const item of items) {
    open++
    work(item, finished)
  }
  finished()
}
