// Keeps the answers to slow questions for a while. Who asks a question that is being answered
// already waits for the same answer.

import { createHmac, randomBytes } from 'node:crypto'

/** An entry takes a few hundred bytes. Beyond this number, the oldest is dropped. */
const entriesMax = 20_000

export class AnswerCache<T> {
  /** In the order in which they expire. */
  private readonly entries: Map<string, { readonly answer: Promise<T>; readonly until: number }> =
    new Map()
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

  /** The answer that is kept for `question`, or else that of `ask`. Failures are never kept. */
  get(question: unknown, ask: () => Promise<T>): Promise<T> {
    const { entries } = this
    const now = this.now()
    for (const [oldest, { until }] of entries) {
      if (until > now && entries.size < entriesMax) break
      entries.delete(oldest)
    }
    const key = createHmac('sha256', this.secret).update(JSON.stringify(question)).digest('base64')
    const known = entries.get(key)
    if (known !== undefined) return known.answer
    const answer = ask()
    entries.set(key, { answer, until: now + this.ttlMs })
    const forget = (): boolean => entries.delete(key)
    answer.then((value) => this.isKept(value) || forget(), forget)
    return answer
  }
}
