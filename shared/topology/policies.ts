// The policies of a vhost. At most one policy and one operator policy apply to a queue or exchange.

import type { ApplyTo } from '../bus/commands.ts'
import type { QueueTypeName } from '../queue-settings.ts'
import { compilePattern } from './name-matcher.ts'
import { patternCost } from './pattern-cost.ts'
import type { PolicyDefinition } from './policy-keys.ts'
import { suitsQueueType } from './policy-keys.ts'
import { PrefixTree } from './prefix-tree.ts'
import type { NameMatcher } from './regex-matcher.ts'

export interface Policy {
  readonly name: string
  /** A regular expression, which can match any part of a name. */
  readonly pattern: string
  readonly applyTo: ApplyTo
  /** If several policies match, the one with the highest priority applies. */
  readonly priority: number
  readonly definition: PolicyDefinition
}

/** What a policy can apply to. */
type Kind = QueueTypeName | 'exchange'

/** `unsuited`: the policy has a setting that queues of this type do not support. */
export type PolicyOutcome =
  | { readonly outcome: 'applies' | 'unsuited' }
  | { readonly outcome: 'outranked'; readonly by: Policy }

interface Compiled {
  readonly policy: Policy
  readonly matcher: NameMatcher
  /** The bits of `kindBits` for all that the policy can apply to. */
  readonly kinds: number
  /** The steps of `stepsOf`, except for the `baseSteps` of each name. */
  steps: number
}

const applyToOfType: Readonly<Record<QueueTypeName, ApplyTo>> = {
  classic: 'classic_queues',
  quorum: 'quorum_queues',
  stream: 'streams',
}
const kindBits: Readonly<Record<Kind, number>> = { classic: 1, quorum: 2, stream: 4, exchange: 8 }

/** Each policy counts for this with every name of its vhost, which limits their number. Sums of it are exact. */
const baseSteps = 0.25
/** What it takes to try a policy, besides the steps of its matcher. */
const trialSteps = 2

/** All policies, or all operator policies, of one vhost. */
export class PolicySet {
  readonly #byName: Map<string, Compiled> = new Map()
  /** A name is tried only against the policies whose prefix it has. Each list is sorted by `comesBefore`. */
  readonly #byPrefix: PrefixTree<Compiled[]> = new PrefixTree()
  /** How many queues and exchanges the vhost has. */
  #names = 0
  /** The sum of `steps` in all compiled policies. */
  #steps = 0
  /** The registry counts the steps of a pattern, and its shard then sets it. That should not count them twice. */
  #counted: { readonly pattern: string; readonly steps: number } | undefined
  readonly #countsSteps: boolean

  /** Counting takes as long as matching. A set that does not count says that its policies take no steps. */
  constructor(countsSteps = true) {
    this.#countsSteps = countsSteps
  }

  /** The sum of `stepsOf` for all policies. */
  get steps(): number {
    return this.#steps + this.#byName.size * this.#names * baseSteps
  }

  /**
   * Adds a policy, or replaces the one with the same name. The pattern was checked before. `names` are those of the
   * queues and exchanges that the vhost has now.
   */
  set(policy: Policy, names: Iterable<string>): void {
    const { name, pattern } = policy
    const matcher = compilePattern(pattern)
    if ('problem' in matcher) return
    const isSame = this.get(name)?.pattern === pattern
    const all = isSame ? this.stepsOf(name) : this.stepsOfPattern(pattern, names)
    const steps = all - this.#names * baseSteps
    const compiled = { policy, matcher, kinds: kindsOf(policy), steps }
    this.delete(name)
    this.#byName.set(name, compiled)
    const sorted = this.#byPrefix.get(matcher.prefix) ?? []
    const at = sorted.findLastIndex((other) => comesBefore(other.policy, policy))
    sorted.splice(at + 1, 0, compiled)
    this.#byPrefix.set(matcher.prefix, sorted)
    this.#steps += steps
  }

  delete(name: string): void {
    const compiled = this.#byName.get(name)
    if (compiled === undefined) return
    this.#byName.delete(name)
    const { prefix } = compiled.matcher
    const sorted = this.#byPrefix.get(prefix) as Compiled[]
    sorted.splice(sorted.indexOf(compiled), 1)
    if (sorted.length === 0) this.#byPrefix.delete(prefix)
    this.#steps -= compiled.steps
  }

  /** Keeps the steps up to date when the vhost gets (1) or loses (-1) a queue or exchange. */
  countName(name: string, change: 1 | -1): void {
    if (!this.#countsSteps) return
    this.#counted = undefined
    this.#names += change
    for (const sorted of this.#byPrefix.valuesAlong(name)) {
      for (const compiled of sorted) {
        const steps = change * stepsToTry(compiled.matcher, name)
        compiled.steps += steps
        this.#steps += steps
      }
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
    if (!this.#countsSteps) return 0
    if (pattern === this.#counted?.pattern) return this.#counted.steps
    const matcher = compilePattern(pattern)
    if ('problem' in matcher) return 0
    let steps = 500 + 10 * patternCost(pattern)
    for (const name of names) {
      if (steps > limit) return steps
      steps += baseSteps + (name.startsWith(matcher.prefix) ? stepsToTry(matcher, name) : 0)
    }
    this.#counted = { pattern, steps }
    return steps
  }

  /** The steps that the policy with this name takes for the whole vhost, or 0 if there is no such policy. */
  stepsOf(policy: string): number {
    const compiled = this.#byName.get(policy)
    return compiled === undefined ? 0 : compiled.steps + this.#names * baseSteps
  }

  /** The steps that all policies take for one queue or exchange. The count stops once it is above `limit`. */
  stepsFor(name: string, limit: number): number {
    let steps = this.#byName.size * baseSteps
    for (const sorted of this.#byPrefix.valuesAlong(name)) {
      for (const { matcher } of sorted) {
        if (steps > limit) return steps
        steps += stepsToTry(matcher, name)
      }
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
    const matcher = this.#byName.get(policy)?.matcher
    return matcher !== undefined && name.startsWith(matcher.prefix) && matcher.test(name)
  }

  forQueue(name: string, type: QueueTypeName): Policy | undefined {
    return this.#first(name, kindBits[type])
  }

  forExchange(name: string): Policy | undefined {
    return this.#first(name, kindBits.exchange)
  }

  /**
   * Tells what would come of `policy` for a queue or exchange, if it were set in place of the one with its name.
   * Undefined: its pattern or `applyTo` leaves that out. The pattern was checked before.
   */
  outcomesOf(policy: Policy): (name: string, kind: Kind) => PolicyOutcome | undefined {
    const matcher = compilePattern(policy.pattern)
    const meant = kindsOf({ ...policy, definition: {} })
    const suited = kindsOf(policy)
    return (name, kind) => {
      const bit = kindBits[kind]
      if ((meant & bit) === 0 || 'problem' in matcher || !matcher.test(name)) return undefined
      if ((suited & bit) === 0) return { outcome: 'unsuited' }
      const rival = this.#first(name, bit, policy.name)
      const isOutranked = rival !== undefined && comesBefore(rival, policy)
      return isOutranked ? { outcome: 'outranked', by: rival } : { outcome: 'applies' }
    }
  }

  #first(name: string, kind: number, except?: string): Policy | undefined {
    let first: Policy | undefined
    for (const sorted of this.#byPrefix.valuesAlong(name)) {
      for (const { policy, matcher, kinds } of sorted) {
        if ((kinds & kind) === 0 || policy.name === except || !matcher.test(name)) continue
        if (first === undefined || comesBefore(policy, first)) first = policy
        break
      }
    }
    return first
  }
}

function stepsToTry(matcher: NameMatcher, name: string): number {
  return trialSteps + matcher.stepsFor(name)
}

function kindsOf({ applyTo, definition }: Policy): number {
  let kinds = applyTo === 'all' || applyTo === 'exchanges' ? kindBits.exchange : 0
  for (const type of Object.keys(applyToOfType) as QueueTypeName[]) {
    const isMeant = applyTo === 'all' || applyTo === 'queues' || applyTo === applyToOfType[type]
    if (isMeant && suitsQueueType(definition, type)) kinds |= kindBits[type]
  }
  return kinds
}

/** The highest priority comes first. Equal ones are sorted by name; RabbitMQ has no rule for these. */
function comesBefore(a: Policy, b: Policy): boolean {
  return a.priority === b.priority ? a.name < b.name : a.priority > b.priority
}
