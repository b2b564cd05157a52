// The exchange types direct, fanout and topic, and the default exchange. They look at nothing but the
// routing key.

import { ByteMap } from '../../../shared/bytes/byte-map.ts'
import { isTooDeep, topicLevelsMax } from '../../../shared/message/mqtt-topic.ts'
import { topicFilterArgument, topicToRoutingKey } from '../../../shared/message/native-part.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import type {
  BindingRecord,
  BindingTable,
  QueueRecord,
  RouteInput,
  TargetSink,
} from '../../../shared/topology/records.ts'
import type { BindingDraft, ExchangeType } from './exchange-type.ts'
import { acceptAll } from './exchange-type.ts'
import { TargetSet } from './target-set.ts'
import { countHashWords, mqttTopics, TopicTrie } from './topic-trie.ts'

// The same limit as in RabbitMQ since 4.3.5. Each `#` multiplies the work to match a key.
const HASH_WORDS_MAX = 2

/** direct: a binding matches if its key is the routing key. */
export const directExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding: acceptAll,
  createTable: (): BindingTable => new DirectTable(),
}

/** fanout: every binding matches. */
export const fanoutExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding: acceptAll,
  createTable: (): BindingTable => new FanoutTable(),
}

/** topic: keys are words between dots, where `*` stands for one word and `#` for any number of them. */
export const topicExchange: ExchangeType = {
  checkArguments: acceptAll,
  checkBinding(draft: BindingDraft): string | undefined {
    const filter = topicFilterOf(draft.arguments)
    if (filter !== undefined && topicToRoutingKey(filter) !== draft.routingKey) {
      return `Topic filter '${filter}' does not become the binding key '${draft.routingKey}'`
    }
    if (isTooDeep(draft.routingKey))
      return `Topic binding key has more than ${topicLevelsMax} words`
    const count = countHashWords(draft.routingKey)
    if (count <= HASH_WORDS_MAX) return undefined
    return (
      `Topic binding key '${draft.routingKey}' uses ${count} '#' wildcards, ` +
      `at most ${HASH_WORDS_MAX} are allowed`
    )
  },
  createTable: (): BindingTable => new TopicTable(),
}

/** The table of the default exchange. It has no bindings, and finds a queue by its name. */
export class DefaultTable implements BindingTable {
  readonly cacheable = true
  readonly matchesEveryKey = true
  readonly #queues: ByteMap<QueueRecord>

  constructor(queues: ByteMap<QueueRecord>) {
    this.#queues = queues
  }

  add(): void {}

  remove(): void {}

  match(input: RouteInput, out: TargetSink): void {
    const queue = this.#queues.find(input.bytes, input.keyStart, input.keyEnd)
    if (queue !== undefined) out.push(queue)
  }
}

class DirectTable implements BindingTable {
  readonly cacheable = true
  readonly matchesEveryKey = true
  readonly #targets: ByteMap<TargetSet> = new ByteMap()

  add(binding: BindingRecord): void {
    let targets = this.#targets.get(binding.routingKey)
    if (targets === undefined) {
      targets = new TargetSet()
      this.#targets.set(binding.routingKey, targets)
    }
    targets.add(binding.destination)
  }

  remove(binding: BindingRecord): void {
    const targets = this.#targets.get(binding.routingKey)
    if (targets === undefined) return
    targets.remove(binding.destination)
    if (targets.items.length === 0) this.#targets.delete(binding.routingKey)
  }

  match(input: RouteInput, out: TargetSink): void {
    this.#targets.find(input.bytes, input.keyStart, input.keyEnd)?.collect(out)
  }
}

export class FanoutTable implements BindingTable {
  readonly cacheable = true
  readonly matchesEveryKey = false
  readonly #targets = new TargetSet()

  add(binding: BindingRecord): void {
    this.#targets.add(binding.destination)
  }

  remove(binding: BindingRecord): void {
    this.#targets.remove(binding.destination)
  }

  match(_input: RouteInput, out: TargetSink): void {
    this.#targets.collect(out)
  }
}

/**
 * The MQTT topic filter of a binding, if it has one. It is matched against the message's MQTT topic instead
 * of the routing key, since a topic may contain dots.
 */
export function topicFilterOf(args: FieldTable): string | undefined {
  return textOf(fieldOf(args, topicFilterArgument))
}

const SLASH = 0x2f
const DOT = 0x2e

class TopicTable implements BindingTable {
  readonly cacheable = true
  readonly matchesEveryKey = true
  readonly #trie = new TopicTrie()
  /** The bindings that have an MQTT topic filter. */
  #filters: TopicTrie | undefined = undefined

  add(binding: BindingRecord): void {
    const filter = topicFilterOf(binding.arguments)
    if (filter === undefined) {
      this.#trie.add(binding.routingKey, binding.destination)
      return
    }
    this.#filters ??= new TopicTrie(mqttTopics)
    this.#filters.add(filter, binding.destination)
  }

  remove(binding: BindingRecord): void {
    const filter = topicFilterOf(binding.arguments)
    if (filter === undefined) this.#trie.remove(binding.routingKey, binding.destination)
    else this.#filters?.remove(filter, binding.destination)
  }

  match(input: RouteInput, out: TargetSink): void {
    const { bytes, keyStart, keyEnd, topicStart, topicEnd } = input
    input.steps += this.#trie.match(bytes, keyStart, keyEnd, out)
    if (this.#filters === undefined) return
    // A message that was not published by MQTT has no topic. There the words of the routing key are the
    // levels of the topic.
    if (topicEnd === 0) input.steps += this.#filters.match(bytes, keyStart, keyEnd, out, DOT)
    else input.steps += this.#filters.match(bytes, topicStart, topicEnd, out, SLASH)
  }
}
