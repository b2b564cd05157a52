// A node whose clients have gone and whose queues are deleted must have nothing left.

import type { SimNode } from '../support/sim-node.ts'
import { check } from './violation.ts'

/** `gateways`: how many are alive. */
export function checkEmpty(node: SimNode, gateways: number): void {
  for (const [index, { state }] of node.shards.entries()) {
    const { messages, queues, holders, getters, timers } = state
    const has = (count: number, what: string): void =>
      check(count === 0, () => `shard ${index} has ${count} ${what} at the end`)
    has(messages.count, 'messages')
    has(queues.loaded.size, 'queues')
    has(timers.count, 'timers')
    has([...holders.values()].length, 'holders')
    has(getters.size, 'getters')
  }
  // Each shard writes one slab, each gateway one per shard.
  const written = node.shards.length * (1 + gateways)
  const used = node.arena.used()
  check(used <= written, () => `${used} slabs are in use at the end, should be ${written}`)
}
