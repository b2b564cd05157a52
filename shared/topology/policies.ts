// The policies of a vhost. At most one policy and one operator policy apply to a queue or exchange.

import type { ApplyTo } from '../bus/commands.ts'
import type { QueueTypeName } from '../queue-settings.ts'
import type { NameMatcher } from './name-matcher.ts'
import { compilePattern } from './name-matcher.ts'
import { patternCost } from './pattern-cost.ts'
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
  /** See `stepsOfPattern`. */
  steps: number
}

const applyToOfType: Readonly<Record<QueueTypeName, ApplyTo>> = {
  classic: 'classic_queues',
  quorum: 'quorum_queues',
  stream: 'streams',
}

/** All policies, or all operator policies, of one vhost. */
export class PolicySet {
  readonly #byName: Map<string, Compiled> = new Map()
  /** Sorted by `comesBefore`. */
  readonly #sorted: Compiled[] = []
  /** The sum of `stepsOf` for all policies. */
  steps = 0
  /** The registry counts the steps of a pattern, and its shard then sets it. That should not count them twice. */
  #counted: { readonly pattern: string; readonly steps: number } | undefined

  /**
   * Adds a policy, or replaces the one with the same name. The pattern was checked before. `names` are those of the
   * queues and exchanges that the vhost has now.
   */
  set(policy: Policy, names: Iterable<string>): void {
    const { name, pattern } = policy
    const matcher = compilePattern(pattern)
    if ('problem' in matcher) return
    const isSame = this.get(name)?.pattern === pattern
    const steps = isSame ? this.stepsOf(name) : this.stepsOfPattern(pattern, names)
    const compiled = { policy, matcher, steps }
    this.delete(name)
    this.#byName.set(name, compiled)
    const at = this.#sorted.findLastIndex((other) => comesBefore(other.policy, policy))
    this.#sorted.splice(at + 1, 0, compiled)
    this.steps += steps
  }

  delete(name: string): void {
    const compiled = this.#byName.get(name)
    if (compiled === undefined) return
    this.#byName.delete(name)
    this.#sorted.splice(this.#sorted.indexOf(compiled), 1)
    this.steps -= compiled.steps
  }

  /** Keeps the steps up to date when the vhost gets (1) or loses (-1) a queue or exchange. */
  countName(name: string, change: 1 | -1): void {
    this.#counted = undefined
    for (const compiled of this.#sorted) {
      const steps = change * compiled.matcher.stepsFor(name)
      compiled.steps += steps
      this.steps += steps
    }
  }

  /**
   * The steps that it takes to compile a pattern and to match it against all `names` of the vhost. The count stops once
   * it is above `limit`. Compiling counts for less than its time, since only a start compiles all patterns at once.
   */
  stepsOfPattern(
    pattern: string,
    names: Iterable<string>,
    limit: number = Number.POSITIVE_INFINITY,
  ): number {
    if (pattern === this.#counted?.pattern) return this.#counted.steps
    const matcher = compilePattern(pattern)
    if ('problem' in matcher) return 0
    let steps = 500 + 10 * patternCost(pattern)
    for (const name of names) {
      if (steps > limit) return steps
      steps += matcher.stepsFor(name)
    }
    this.#counted = { pattern, steps }
    return steps
  }

  /** The steps that the policy with this name takes for the whole vhost, or 0 if there is no such policy. */
  stepsOf(policy: string): number {
    return this.#byName.get(policy)?.steps ?? 0
  }

  /** The steps that all policies take for one queue or exchange. The count stops once it is above `limit`. */
  stepsFor(name: string, limit: number): number {
    let steps = 0
    for (const { matcher } of this.#sorted) {
      if (steps > limit) break
      steps += matcher.stepsFor(name)
    }
    return steps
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
      if (kind && matcher.test(name) && suitsQueueType(definition, type)) return policy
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
}

/** The highest priority comes first. Equal ones are sorted by name; RabbitMQ has no rule for these. */
function comesBefore(a: Policy, b: Policy): boolean {
  return a.priority === b.priority ? a.name < b.name : a.priority > b.priority
}
