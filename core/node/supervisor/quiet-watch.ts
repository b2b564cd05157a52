// Decides when a node gives back the memory that its start or a load has left behind. V8 collects only while a thread
// allocates, and glibc keeps what is freed, so a node would stay as large as it was at its busiest.

import type { QuietAfter } from '../../../shared/bus/mail.ts'

export interface QuietWatchParts {
  /** The processor time of the process so far, in milliseconds. */
  busyMs(): number
  residentBytes(): number
  collectGarbage(after: QuietAfter): void
  /** Gives the freed memory to the system. */
  trim(): void
}

export const lookMs = 1000
/** A collection holds up its thread. With so little work, hardly a client notices that. */
const busyMsPerLookMax = 0.02 * lookMs
/** What the start has left is not needed again, whereas the next burst would have to grow the heaps anew. */
export const quietLooksAfter: Readonly<Record<QuietAfter, number>> = { start: 2, load: 20 }
/** Less is not worth a collection. */
const growthBytesMin = 8 * 1024 * 1024

export class QuietWatch {
  private readonly parts: QuietWatchParts
  private busyMs = 0
  private quietLooks = 0
  private after: QuietAfter = 'start'
  /** The lowest size of the process since the last collection. */
  private leastBytes = 0
  private isTrimDue = false

  constructor(parts: QuietWatchParts) {
    this.parts = parts
  }

  /** To be called every `lookMs`. */
  look(): void {
    const { parts } = this
    const busyMs = parts.busyMs()
    this.quietLooks = busyMs - this.busyMs > busyMsPerLookMax ? 0 : this.quietLooks + 1
    this.busyMs = busyMs
    if (this.quietLooks === 0) return
    // The threads have done their collections when the process is quiet again.
    if (this.isTrimDue) this.trim()
    else if (this.quietLooks >= quietLooksAfter[this.after]) this.collectIfGrown()
  }

  private collectIfGrown(): void {
    const bytes = this.parts.residentBytes()
    this.leastBytes = Math.min(this.leastBytes, bytes)
    this.quietLooks = 0
    if (bytes - this.leastBytes < growthBytesMin) return
    this.isTrimDue = true
    this.parts.collectGarbage(this.after)
    this.after = 'load'
  }

  private trim(): void {
    this.isTrimDue = false
    this.parts.trim()
    this.leastBytes = this.parts.residentBytes()
  }
}
