// Cuts a part out of the subscriptions of a client, who may have more than one answer can hold.

import type { SubscriptionPart, SubscriptionRange } from '../host/client-facts.ts'

/** About what the facts of a subscription take beside its texts. */
const fixedBytes = 100

export function subscriptionPart<S, T extends object>(
  all: Iterable<S>,
  { bytesMax, from }: SubscriptionRange,
  describe: (subscription: S) => T,
): SubscriptionPart<T> {
  const items: T[] = []
  let bytes = 0
  for (const subscription of Iterator.from(all).drop(from)) {
    if (bytes > bytesMax) return { items, hasMore: true }
    const facts = describe(subscription)
    items.push(facts)
    bytes += fixedBytes + Object.values(facts).join('').length
  }
  return { items, hasMore: false }
}
