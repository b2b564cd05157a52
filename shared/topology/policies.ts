// The policies of a vhost. At most one policy and one operator policy apply to a queue or exchange.

import type { ApplyTo } from '../bus/commands.ts'
import type { QueueTypeName } from '../queue-settings.ts'
import type { NameMatcher } from './name-matcher.ts'
import { compilePattern } from './name-matcher.ts'
import type { PolicyDefinition } from './policy-keys.ts'
import { suitsQueueType } from './policy-keys.ts'

export interface Policy {
  readonly name: string
  /** A regular expression, which can match any part of a name. */
  readonly pattern: string
  readonly applyTo: ApplyTo
  /** If several policies match, the one with the highest priority applies. */
  readonly priority: number
  readonly definition: PolicyDefinition
}

interface Compiled {
  readonly policy: Policy
  readonly matcher: NameMatcher
}

const applyToOfType: Readonly<Record<QueueTypeName, ApplyTo>> = {
  classic: 'classic_queues',
  quorum: 'quorum_queues',
  stream: 'streams',
}

/** All policies, or all operator policies, of one vhost. */
export class PolicySet {
  readonly #byName: Map<string, Compiled> = new Map()
  /** Sorted by priority, highest first. Equal ones are sorted by name; RabbitMQ has no rule for these. */
  #sorted: readonly Compiled[] = []

  /** Adds a policy, or replaces the one with the same name. The pattern was checked before. */
  set(policy: Policy): void {
    const matcher = compilePattern(policy.pattern)
    if ('problem' in matcher) return
    this.#byName.set(policy.name, { policy, matcher })
    this.#sort()
  }

  delete(name: string): void {
    this.#byName.delete(name)
    this.#sort()
  }

  get(name: string): Policy | undefined {
    return this.#byName.get(name)?.policy
  }

  /** All policies, in any order. */
  list(): Policy[] {
    return [...this.#byName.values()].map(({ policy }) => policy)
  }

  /** Whether there is a policy called `policy` whose pattern matches `name`. */
  matches(policy: string, name: string): boolean {
    return this.#byName.get(policy)?.matcher.test(name) === true
  }

  forQueue(name: string, type: QueueTypeName): Policy | undefined {
    for (const { policy, matcher } of this.#sorted) {
      const { applyTo, definition } = policy
      const kind = applyTo === 'all' || applyTo === 'queues' || applyTo === applyToOfType[type]
      if (kind && suitsQueueType(definition, type) && matcher.test(name)) return policy
    }
    return undefined
  }

  forExchange(name: string): Policy | undefined {
    for (const { policy, matcher } of this.#sorted) {
      const kind = policy.applyTo === 'all' || policy.applyTo === 'exchanges'
      if (kind && matcher.test(name)) return policy
    }
    return undefined
  }

  #sort(): void {
    this.#sorted = [...this.#byName.values()].sort(
      (a, b) => b.policy.priority - a.policy.priority || (a.policy.name < b.policy.name ? -1 : 1),
    )
  }
}
