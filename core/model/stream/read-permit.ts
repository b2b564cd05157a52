// Each consumer of a stream gets its own copy of a message, so thousands of them on one connection could fill the
// memory with a single large one. When much has been read ahead already, the log therefore asks for a permit before
// it reads a large message. A connection has one such permit, and its consumers take turns with it.

import type { Window } from '../queue/consumer.ts'

/** The permits that the consumers of a connection wait for. Only the first may be given. */
const lines: WeakMap<Window, Set<ReadPermit>> = new WeakMap()

/** The permit of one consumer. */
export class ReadPermit {
  /** The log reads no further until it gets the permit. */
  isWanted = false
  /** The message is being read, or waits for its delivery. */
  isGiven = false
  private readonly line: Set<ReadPermit>
  private readonly onFirst: () => void

  constructor(connection: Window, onFirst: () => void) {
    this.line = lines.get(connection) ?? new Set()
    lines.set(connection, this.line)
    this.onFirst = onFirst
  }

  /** Joins the line if it is not in it, and returns whether it is the first. */
  lineUp(): boolean {
    const [first] = this.line.add(this)
    return first === this
  }

  leaveLine(): void {
    this.isGiven = false
    if (!this.line.delete(this)) return
    const [first] = this.line
    first?.onFirst()
  }
}
