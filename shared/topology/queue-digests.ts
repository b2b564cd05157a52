// Short digests of queues with their bindings. They tell the registry what a shard on another node has already, so
// that a new link between them need not carry all that is declared. They are kept up to date with each change,
// since clients wait while such a link begins.

import { hash } from 'node:crypto'
import type { BindingRecord, QueueRecord, RouteTarget } from './records.ts'

const hexDigits = 32

export class QueueDigests {
  readonly #key: string
  /** The exclusive or of the hashes of all bindings, so that their order does not matter. */
  readonly #ofBindings: WeakMap<RouteTarget, bigint> = new WeakMap()

  /** A client that knew the key could choose bindings whose hashes cancel each other. */
  constructor(key: string) {
    this.#key = key
  }

  /** Takes a binding that was added or removed. */
  toggle({ source, destination, identity }: BindingRecord): void {
    // JSON keeps unpaired surrogates apart, which are all the same in UTF-8.
    const hex = hash('sha256', `${this.#key}${source.id}${JSON.stringify(identity)}`)
    const before = this.#ofBindings.get(destination) ?? 0n
    this.#ofBindings.set(destination, before ^ BigInt(`0x${hex.slice(0, hexDigits)}`))
  }

  of(queues: ReadonlyMap<number, QueueRecord>): string[] {
    return Array.from(queues.values(), (queue) => this.#digestOf(queue))
  }

  /** The ids of the queues that have one of these digests. */
  matching(queues: ReadonlyMap<number, QueueRecord>, digests: readonly string[]): number[] {
    const ids: number[] = []
    for (const digest of digests) {
      const queue = queues.get(Number.parseInt(digest, 10))
      if (queue !== undefined && this.#digestOf(queue) === digest) ids.push(queue.id)
    }
    return ids
  }

  /** An id and a revision stand for a declaration, since an id is used again only after all shards have seen it deleted. */
  #digestOf(queue: QueueRecord): string {
    const revision = queue.settings.alteration?.revision ?? 0
    return `${queue.id} ${revision} ${(this.#ofBindings.get(queue) ?? 0n).toString(32)}`
  }
}
