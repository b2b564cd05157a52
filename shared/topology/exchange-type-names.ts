/** The names of the exchange types for users. What each does is in core/routing/exchange-types.ts. */
export const exchangeTypeNames: readonly string[] = [
  'direct',
  'fanout',
  'topic',
  'headers',
  'x-consistent-hash',
  'x-modulus-hash',
  'x-random',
  'x-local-random',
  'x-delayed-message',
  'x-message-deduplication',
]
