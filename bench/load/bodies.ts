/** The bodies of published messages. What they consist of matters wherever a broker compresses them. */

import { randomBytes, randomInt, randomUUID } from 'node:crypto'

/** One letter compresses to nothing, random bytes not at all, and JSON about as well as real events. */
export const bodyKinds = ['letter', 'json', 'random'] as const
export type BodyKind = (typeof bodyKinds)[number]

export function makeBody(kind: BodyKind, size: number): Buffer {
  if (kind === 'letter') return Buffer.alloc(size, 'a')
  if (kind === 'random') return randomBytes(size)
  let text = ''
  while (text.length < size) text += JSON.stringify(randomOrder())
  return Buffer.from(text.slice(0, size))
}

function randomOrder(): object {
  const customer = randomInt(10_000_000)
  return {
    id: randomUUID(),
    type: 'order.created',
    time: new Date(Date.now() - randomInt(3_600_000)),
    customer: { id: customer, email: `user${customer}@example.com` },
    payment: { token: randomBytes(24).toString('base64') },
    items: Array.from({ length: randomInt(1, 9) }, () => ({
      sku: `SKU-${randomInt(1_000_000)}`,
      quantity: randomInt(1, 6),
      price: randomInt(100_000) / 100,
      currency: 'EUR',
    })),
  }
}
