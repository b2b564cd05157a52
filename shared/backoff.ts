/** The wait before a retry: `firstMs`, doubled so many times, and at most `maxMs`. */
export function backoffMs(firstMs: number, doublings: number, maxMs: number): number {
  // More doublings would end at infinity, which a wait of 0 cannot be multiplied by.
  return Math.min(firstMs * 2 ** Math.min(doublings, 64), maxMs)
}
