// Limits the share of a thread's time that goes to certificates which prove nothing (see metered-handshake.ts).

import { LRUCache } from 'lru-cache'
import { sourceOf } from '../../shared/addresses.ts'
import { TokenBucket } from '../../shared/token-bucket.ts'

/** An ordinary step of a handshake takes less than this, and is free. A longer one takes a token for each such time. */
const tokenMs = 20
/** A garbage collection during a step must not make anybody wait. */
const burstTokens = 10
const addressShare = 0.02
const threadShare = 0.2
const waitMsMax = 60_000
/** Such a handshake has no room for a long chain, so it goes on when other addresses have spent the thread's time. */
export const shortHandshakeBytes = 4096

export class HandshakeBudget {
  private readonly all = new TokenBucket(burstTokens, tokenMs / threadShare)
  private readonly bySource = new LRUCache<string, TokenBucket>({ max: 1000 })

  /** How many bytes of a handshake from this address OpenSSL may have had by now. */
  bytesAllowed(address: string, now: number): number {
    if (this.isSpentBy(address, now)) return 0
    return this.all.waitMs(now) > 0 ? shortHandshakeBytes : Number.POSITIVE_INFINITY
  }

  /** Counts a step that has taken `ms`. Returns whether the address has to wait now. */
  charge(address: string, ms: number, now: number): boolean {
    if (ms < tokenMs) return false
    const source = sourceOf(address)
    const own = this.bySource.get(source) ?? new TokenBucket(burstTokens, tokenMs / addressShare)
    this.bySource.set(source, own)
    for (let left = ms; left >= tokenMs; left -= tokenMs)
      for (const bucket of [own, this.all]) bucket.borrow(now, waitMsMax)
    return this.isSpentBy(address, now)
  }

  private isSpentBy(address: string, now: number): boolean {
    return (this.bySource.get(sourceOf(address))?.waitMs(now) ?? 0) > 0
  }
}
