// Limits the bytes of requests that are under way to a shard beyond a bridge. The sockets in between take megabytes of
// them, which are seconds of work, and the messages of all other clients would wait behind those.

const batchBytes: number = 32 * 1024
export const batchesMax = 4

export class RequestWindow {
  private readonly roundTrip: (done: () => void) => void
  /** For each batch that the shard has not read, oldest first: who waits for it. */
  private readonly batches: (() => void)[][] = []
  /** The size of the batch that has not ended. */
  private bytes = 0

  /** `roundTrip` calls back when the shard has read all that was sent before. */
  constructor(roundTrip: (done: () => void) => void) {
    this.roundTrip = roundTrip
  }

  get isFull(): boolean {
    return this.batches.length >= batchesMax
  }

  add(size: number): void {
    this.bytes += size
    if (this.bytes < batchBytes) return
    this.bytes = 0
    this.batches.push([])
    this.roundTrip(() => {
      for (const next of this.batches.shift() ?? []) next()
    })
  }

  /** Calls `next` when the requests so far fit into the window. Later ones do not count, so nobody can starve. */
  whenRoom(next: () => void): void {
    const waiting = this.batches.at(-batchesMax)
    if (waiting === undefined) next()
    else waiting.push(next)
  }
}
