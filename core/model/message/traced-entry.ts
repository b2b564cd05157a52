// What a trace has to know of a message: whether its filter lets the message pass, and what tells the
// message apart from others on every shard that sees it.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { TraceFilter } from '../../../shared/bus/trace-commands.ts'
import { furtherKeysOf } from '../../../shared/message/further-keys.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import { fieldOf } from '../../../shared/message/value.ts'
import { hashBytes, hashText, mixHash } from '../../../shared/placement.ts'
import { readContent } from './entry-content.ts'

/** A body is told apart by so many of its first bytes, and by its size. */
const comparedBytes = 4096

export class TracedEntry {
  readonly exchange: string
  readonly routingKey: string
  readonly bodySize: number
  private readonly furtherKeys: readonly string[]
  private readonly properties: BasicProperties
  private readonly bodyStart: Uint8Array

  /** The entry words are at `words[e..]`. */
  constructor(arena: Arena, words: Int32Array, e: number) {
    // Each copy of a message, as a delay makes one, may divide its body among slabs at another place.
    const content = readContent(arena, words, e, comparedBytes)
    const extraAt = (words[e + 1] as number) + (words[e + 2] as number)
    this.exchange = content.exchange
    this.routingKey = content.routingKey
    this.furtherKeys = furtherKeysOf(
      arena.slab(words[e] as number),
      extraAt,
      words[e + 3] as number,
    )
    this.properties = content.properties
    this.bodyStart = content.body
    this.bodySize = content.bodySize
  }

  get messageId(): string | undefined {
    return this.properties.messageId
  }

  /**
   * The message id, or else a hash of the body, with the trace context of OpenTelemetry if there is one.
   * It stays the same when the message is delayed or dead-lettered.
   */
  key(): string {
    const { bodySize, bodyStart, messageId } = this
    if (messageId !== undefined) return messageId
    const hash = hashBytes(bodyStart, 0, bodyStart.length).toString(16)
    return `${bodySize}-${hash}-${this.header('traceparent') ?? ''}`
  }

  /** Whether the filter lets the message pass. It is not asked about queues. */
  passes({ exchange, headers = {}, messageId, oneOf = 1, routingKey }: TraceFilter): boolean {
    if (exchange !== undefined && exchange !== this.exchange) return false
    if (messageId !== undefined && messageId !== this.messageId) return false
    if (!Object.entries(headers).every(([name, value]) => this.hasHeader(name, value))) return false
    const keys = [this.routingKey, ...this.furtherKeys]
    if (routingKey !== undefined && !keys.some((key) => matches(routingKey, key))) return false
    return oneOf <= 1 || mixHash(hashText(this.key())) % oneOf === 0
  }

  /** An exchange negates `x-delay` when it delays a message. */
  private hasHeader(name: string, value: string): boolean {
    const found = this.header(name)
    return found === value || (name === 'x-delay' && found === `-${value}`)
  }

  private header(name: string): string | undefined {
    const field = fieldOf(this.properties.headers ?? [], name)
    return field === undefined ? undefined : String(field.value)
  }
}

/** Whether a binding key of a topic exchange matches a routing key. */
function matches(pattern: string, key: string): boolean {
  const words = key.split('.')
  // reached[i]: the words of the pattern so far match the first i words of the key.
  let reached = [true, ...words.map(() => false)]
  for (const part of pattern.split('.')) {
    const first = reached.indexOf(true)
    reached =
      part === '#'
        ? reached.map((_, i) => first >= 0 && i >= first)
        : reached.map((_, i) => i > 0 && reached[i - 1] === true && isWord(part, words[i - 1]))
  }
  return reached.at(-1) === true
}

function isWord(part: string, word: string | undefined): boolean {
  return part === '*' || part === word
}
