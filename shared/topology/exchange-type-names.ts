/** The names of the exchange types for users. What each does is in core/model/routing/exchange-types.ts. */
export const exchangeTypeNames: readonly string[] = [
  'direct',
  'fanout',
  'topic',
  'headers',
  'x-consistent-hash',
  'x-modulus-hash',
  'x-random',
  'x-local-random',
  'x-jms-topic',
  'x-recent-history',
  'x-delayed-message',
  'x-message-deduplication',
]
