// Exchange types that send each message to one of their targets: x-consistent-hash and x-modulus-hash choose
// by a hash, x-random and x-local-random by chance.

import type { FieldTable, FieldValue } from '../../../shared/message/value.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import { wrongValue } from '../../../shared/message/wrong-value.ts'
import { hashBytes, hashText, mixHash } from '../../../shared/placement.ts'
import type {
  BindingRecord,
  BindingTable,
  RouteInput,
  RouteTarget,
  TargetSink,
} from '../../../shared/topology/records.ts'
import type { BindingDraft, BindingFault, ExchangeType } from './exchange-type.ts'
import { acceptAll } from './exchange-type.ts'
import { TargetSet } from './target-set.ts'

const HASH_HEADER = 'hash-header'
const HASH_PROPERTY = 'hash-property'
const PROPERTIES = ['message_id', 'correlation_id', 'timestamp'] as const
type HashProperty = (typeof PROPERTIES)[number]

/**
 * x-consistent-hash: chooses by a hash of the routing key, of a header or of a property. The binding key is
 * the weight of the target. When a binding is added or removed, few messages go to another target than
 * before.
 */
export const consistentHashExchange: ExchangeType = {
  checkArguments(args: FieldTable): string | undefined {
    const property = fieldOf(args, HASH_PROPERTY)
    if (property === undefined) return undefined
    if (fieldOf(args, HASH_HEADER) !== undefined) {
      return 'hash-header and hash-property are mutually exclusive'
    }
    if (hashPropertyOf(args) !== undefined) return undefined
    return `Unsupported property: ${String(property.value)}`
  },
  checkBinding(draft: BindingDraft): BindingFault | undefined {
    const key = draft.routingKey
    if (!/^[+-]?\d+$/.test(key)) {
      const plain = wrongValue('the binding key', 'a whole number, which is its weight', key)
      return [`The binding key must be an integer: <<"${key}">>`, plain]
    }
    return Number(key) < 1 ? 'The binding key must be greater than 0' : undefined
  },
  createTable: (args: FieldTable): BindingTable => new ConsistentHashTable(args),
}

/** x-modulus-hash: chooses by the hash of the routing key, modulo the number of bindings. */
export const modulusHashExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding: acceptAll,
  createTable: (): BindingTable => new ModulusHashTable(),
}

/** x-random: chooses any target. */
export const randomExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding: acceptAll,
  createTable: (): BindingTable => new RandomTable(),
}

/** x-local-random: chooses any queue of this node. There is only one node, so that is any target. */
export const localRandomExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding(draft: BindingDraft): BindingFault | undefined {
    if (draft.routingKey !== '') return `Non empty binding '${draft.routingKey}' key not permitted`
    if (draft.queueType === undefined) return 'Destination not found'
    if (draft.queueType === 'classic') return undefined
    return [
      `Queue type rabbit_${draft.queueType}_queue not valid for this exchange type`,
      'only classic queues can be bound to an exchange of this type',
    ]
  },
  createTable: (): BindingTable => new RandomTable(),
}

interface WeightedTarget {
  readonly target: RouteTarget
  readonly weight: number
  /** A hash of the target's kind and name. */
  readonly seed: number
}

/**
 * Chooses by rendezvous hashing: each target gets a score, which is a hash of message and target, and the
 * lowest score wins. So all shards choose the same target, whatever the order of bindings. If a target is
 * removed, only its own messages go elsewhere. Let u be the hash as a number between 0 and 1, and w the
 * weight of a target. Then its score is -ln(u) / w, which gives it a share of messages in proportion to w.
 */
class ConsistentHashTable implements BindingTable {
  readonly cacheable: boolean
  readonly matchesEveryKey = false
  readonly #header: string | undefined
  readonly #property: HashProperty | undefined
  readonly #byBinding = new Map<BindingRecord, WeightedTarget>()
  /** Undefined from a change of the bindings until the next message. */
  #targets: readonly WeightedTarget[] | undefined = undefined
  #evenWeights = true

  constructor(args: FieldTable) {
    this.#header = textOf(fieldOf(args, HASH_HEADER))
    this.#property = hashPropertyOf(args)
    this.cacheable = this.#header === undefined && this.#property === undefined
  }

  add(binding: BindingRecord): void {
    const seed = hashText(binding.destination.name, hashText(binding.destination.kind))
    const weight = Number(binding.routingKey)
    this.#byBinding.set(binding, { target: binding.destination, weight, seed: mixHash(seed) })
    this.#targets = undefined
  }

  remove(binding: BindingRecord): void {
    this.#byBinding.delete(binding)
    this.#targets = undefined
  }

  match(input: RouteInput, out: TargetSink): void {
    const targets = this.#targets ?? this.#listTargets()
    input.steps += targets.length
    if (targets.length === 0) return
    const hash = this.#hash(input)
    let best = targets[0] as WeightedTarget
    let bestScore = Infinity
    for (let i = 0; i < targets.length; i++) {
      const candidate = targets[i] as WeightedTarget
      const mixed = mixHash(Math.imul(hash ^ candidate.seed, 0x9e3779b1) ^ candidate.seed)
      const score = this.#evenWeights ? mixed : -Math.log((mixed + 1) / 2 ** 32) / candidate.weight
      if (score >= bestScore) continue
      best = candidate
      bestScore = score
    }
    out.push(best.target)
  }

  #hash(input: RouteInput): number {
    if (this.#header !== undefined) {
      input.steps += input.facts.stepsPerRead ?? 0
      const headers = input.facts.headers()
      const value = headers === undefined ? undefined : fieldOf(headers, this.#header)
      return value === undefined ? 0 : hashField(value)
    }
    if (this.#property !== undefined) {
      return hashText(input.facts.property(this.#property) ?? '')
    }
    return hashBytes(input.bytes, input.keyStart, input.keyEnd)
  }

  #listTargets(): readonly WeightedTarget[] {
    const targets = [...this.#byBinding.values()]
    this.#evenWeights = targets.every(({ weight }) => weight === targets[0]?.weight)
    this.#targets = targets
    return targets
  }
}

class ModulusHashTable implements BindingTable {
  readonly cacheable = true
  readonly matchesEveryKey = false
  /** As in RabbitMQ, a target that is bound with several keys gets a share for each. */
  readonly #bindings = new Set<BindingRecord>()
  #sorted: RouteTarget[] | undefined = undefined

  add(binding: BindingRecord): void {
    this.#bindings.add(binding)
    this.#sorted = undefined
  }

  remove(binding: BindingRecord): void {
    this.#bindings.delete(binding)
    this.#sorted = undefined
  }

  match(input: RouteInput, out: TargetSink): void {
    // Targets are sorted by name, so that all shards choose the same one, whatever the order of bindings.
    this.#sorted ??= Array.from(this.#bindings, ({ destination }) => destination).sort(byName)
    if (this.#sorted.length === 0) return
    const hash = mixHash(hashBytes(input.bytes, input.keyStart, input.keyEnd))
    out.push(this.#sorted[hash % this.#sorted.length] as RouteTarget)
  }
}

class RandomTable implements BindingTable {
  readonly cacheable = false
  readonly matchesEveryKey = false
  readonly #targets = new TargetSet()

  add(binding: BindingRecord): void {
    this.#targets.add(binding.destination)
  }

  remove(binding: BindingRecord): void {
    this.#targets.remove(binding.destination)
  }

  match(input: RouteInput, out: TargetSink): void {
    const targets = this.#targets.items
    if (targets.length > 0) out.push(targets[input.random() % targets.length] as RouteTarget)
  }
}

function hashPropertyOf(args: FieldTable): HashProperty | undefined {
  const name = textOf(fieldOf(args, HASH_PROPERTY))
  return PROPERTIES.find((property) => property === name)
}

function hashField(field: FieldValue): number {
  return field.value instanceof Uint8Array
    ? hashBytes(field.value, 0, field.value.length)
    : hashText(String(field.value))
}

function byName(a: RouteTarget, b: RouteTarget): number {
  if (a.kind !== b.kind) return a.kind < b.kind ? -1 : 1
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0
}
