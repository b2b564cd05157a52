// Keeps the answers to slow questions for a while. Who asks a question that is being answered
// already waits for the same answer.

import { createHmac, randomBytes } from 'node:crypto'

/** An entry takes a few hundred bytes. Beyond this number, the oldest is dropped. */
const entriesMax = 20_000

/**
 * The backend has failed while another password of the same owner is cached. That one would have been accepted, so
 * this one has to count as wrong. Otherwise passwords could be guessed without limit during an outage.
 */
export class UncheckedGuess extends Error {}

interface Entry<T> {
  readonly answer: Promise<T>
  readonly until: number
  readonly ownerKey: string
}

export class AnswerCache<T> {
  /** In the order in which they expire. */
  private readonly entries: Map<string, Entry<T>> = new Map()
  /** The entry that was answered last for each owner of a password. */
  private readonly byOwner: Map<string, Entry<T>> = new Map()
  /** Questions contain passwords, so only a keyed hash of each is kept. */
  private readonly secret: Buffer = randomBytes(32)
  private readonly now: () => number
  private readonly ttlMs: number
  private readonly isKept: (answer: T) => boolean

  constructor(now: () => number, ttlMs: number, isKept: (answer: T) => boolean) {
    this.now = now
    this.ttlMs = ttlMs
    this.isKept = isKept
  }

  /**
   * The answer that is kept for `question`, or else that of `ask`. Failures are never kept. If the question is about a
   * password, `owner` is the rest of it.
   */
  get(question: unknown, ask: () => Promise<T>, owner?: unknown): Promise<T> {
    const { entries, byOwner } = this
    const now = this.now()
    for (const [oldest, entry] of entries) {
      if (entry.until > now && entries.size < entriesMax) break
      entries.delete(oldest)
      if (byOwner.get(entry.ownerKey) === entry) byOwner.delete(entry.ownerKey)
    }
    const key = this.hashOf(question)
    const known = entries.get(key)
    if (known !== undefined) return known.answer
    const ownerKey = owner === undefined ? '' : this.hashOf(owner)
    const answer = byOwner.has(ownerKey) ? ask().catch(failAsGuess) : ask()
    const entry = { answer, ownerKey, until: now + this.ttlMs }
    entries.set(key, entry)
    const forget = (): boolean => entries.delete(key)
    answer.then((value) => {
      if (!this.isKept(value)) forget()
      else if (ownerKey !== '' && entries.get(key) === entry) byOwner.set(ownerKey, entry)
    }, forget)
    return answer
  }

  private hashOf(value: unknown): string {
    return createHmac('sha256', this.secret).update(JSON.stringify(value)).digest('base64')
  }
}

function failAsGuess(error: Error): never {
  throw new UncheckedGuess(error.message)
}
