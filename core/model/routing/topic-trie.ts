// Finds the topic bindings that match a routing key. Binding keys are kept in a trie whose edges are words:
// the key `a.*.#` is a path of three edges. `*` stands for one word, and `#` for any number of them. MQTT's
// topic filters mean the same in another notation.
//
// With many bindings, most of the time goes into cache misses. So one step of a match reads only two cache
// lines: that of the edge, which contains the bytes of its word, and that of the node. Nodes are numbers, and
// the edges of all nodes are in one hash table (topic-edges.ts).

import type { RouteTarget, TargetSink } from '../../../shared/topology/records.ts'
import { TargetSet } from './target-set.ts'
import { EdgeTable, NO_CHILD, POSITIONS_PER_SET, TopicKey } from './topic-edges.ts'

const ROOT = 0
const DOT = 0x2e
const DOLLAR = 0x24
/** Up to so many positions of a key, it is faster to try each by itself than to look for repeated words. */
const FEW_POSITIONS = 10

/** How binding keys or topic filters are written. */
export interface TopicSyntax {
  readonly separator: string
  /** The wildcard for one word. */
  readonly one: string
  /** The wildcard for any number of words. */
  readonly any: string
  /** A wildcard at the beginning matches no topic that begins with `$` [MQTT-4.7.2-1]. */
  readonly hidesDollar: boolean
}

/** The syntax of binding keys. */
export const amqpTopics: TopicSyntax = { separator: '.', one: '*', any: '#', hidesDollar: false }
/** The syntax of MQTT topic filters. */
export const mqttTopics: TopicSyntax = { separator: '/', one: '+', any: '#', hidesDollar: true }

// Each node is a row of four integers.
const ROW = 4
const STAR_CHILD = 0
const HASH_CHILD = 1
const CHILD_COUNT = 2
/** The number of the last match that has collected this node's targets. */
const SEEN = 3
/** After so many searches all stamps are cleared, so that an old one is never taken for a new one. */
const STAMP_MAX = 1 << 24

/** How many words of `key` are `#`. */
export function countHashWords(key: string): number {
  let count = 0
  for (const word of key.split(amqpTopics.separator)) if (word === amqpTopics.any) count++
  return count
}

export class TopicTrie<T = RouteTarget> {
  readonly #syntax: TopicSyntax
  readonly #edges = new EdgeTable()
  #rows: Int32Array = new Int32Array(16 * ROW)
  // The targets of each node. Most nodes have one, so a set is made only for the second one.
  readonly #single: (T | undefined)[] = [undefined]
  readonly #many: (TargetSet<T> | undefined)[] = [undefined]
  #nodeBound = 1
  readonly #freeNodes: number[] = []
  // The state of the current match: its routing key, its number, and where the targets go.
  readonly #key = new TopicKey()
  #stamp = 0
  #steps = 0
  #out: TargetSink<T> | undefined = undefined

  constructor(syntax: TopicSyntax = amqpTopics) {
    this.#syntax = syntax
  }

  /** How many nodes are in use, including the root. */
  get nodeCount(): number {
    return this.#nodeBound - this.#freeNodes.length
  }

  add(bindingKey: string, target: T): void {
    let node = ROOT
    for (const word of this.#wordsOf(bindingKey)) node = this.#childFor(node, word)
    const many = this.#many[node]
    if (many !== undefined) {
      many.add(target)
      return
    }
    const single = this.#single[node]
    if (single === undefined) {
      this.#single[node] = target
      return
    }
    const targets = new TargetSet<T>()
    targets.add(single)
    targets.add(target)
    this.#single[node] = undefined
    this.#many[node] = targets
  }

  /** Undoes one `add` with the same key and target. */
  remove(bindingKey: string, target: T): void {
    this.#removeFrom(ROOT, this.#wordsOf(bindingKey), 0, target)
  }

  /**
   * Appends the targets of all binding keys that match the routing key `bytes[start, end)`. The byte
   * `separator` is between its words. Returns how many steps the search has taken.
   */
  // HOT: no allocation but the growth of `out` (bench/micro/topic-trie.ts).
  match(
    bytes: Uint8Array,
    start: number,
    end: number,
    out: TargetSink<T>,
    separator: number = DOT,
  ): number {
    this.#steps = 0
    this.#key.read(bytes, start, end, separator, this.#edges)
    if (this.#stamp === STAMP_MAX) {
      for (let at = SEEN; at < this.#rows.length; at += ROW) this.#rows[at] = 0
      this.#stamp = 0
    }
    this.#stamp++
    this.#out = out
    if (this.#syntax.hidesDollar && end > start && bytes[start] === DOLLAR) this.#walkPlain()
    else this.#walk(ROOT, 0)
    return this.#steps
  }

  /** Matches the first word without wildcards. */
  #walkPlain(): void {
    const child = this.#edges.find(ROOT, this.#key, 0)
    if (child !== NO_CHILD) this.#walk(child, 1)
  }

  #walk(node: number, at: number): void {
    this.#steps++
    const hash = this.#rows[node * ROW + HASH_CHILD] as number
    if (hash !== NO_CHILD) this.#walkHash(hash, at)
    if (at === this.#key.length) {
      this.#collect(node)
      return
    }
    const star = this.#rows[node * ROW + STAR_CHILD] as number
    if (star !== NO_CHILD) this.#walk(star, at + 1)
    const child = this.#edges.find(node, this.#key, at)
    if (child !== NO_CHILD) this.#walk(child, at + 1)
  }

  /** Walks on from `node`, which follows a `#`. That can stand for any number of the words from `at` on. */
  #walkHash(node: number, at: number): void {
    if (this.#rows[node * ROW + CHILD_COUNT] === 0) {
      this.#collect(node)
      return
    }
    // The first visit of a match had the most words left, so a later one can find nothing new.
    if (this.#rows[node * ROW + SEEN] === this.#stamp) return
    const end = this.#key.length + 1
    if (end - at <= FEW_POSITIONS) {
      for (let i = at; i < end; i++) this.#walk(node, i)
      return
    }
    for (let from = at; from < end; from += POSITIONS_PER_SET)
      this.#walkSet(node, from, (1 << Math.min(end - from, POSITIONS_PER_SET)) - 1)
  }

  /**
   * Does what `#walk` does, for a set of positions whose lowest bit stands for `from`. So a long key reaches a node
   * once for each set, and not once for each word.
   */
  #walkSet(node: number, from: number, positions: number): void {
    const first = from + lowestBit(positions)
    if ((positions & (positions - 1)) === 0) return this.#walk(node, first)
    this.#steps++
    const key = this.#key
    const hash = this.#rows[node * ROW + HASH_CHILD] as number
    if (hash !== NO_CHILD) this.#walkHash(hash, first)
    const atEnd = 1 << Math.min(key.length - from, POSITIONS_PER_SET)
    if ((positions & atEnd) !== 0) this.#collect(node)
    let left = positions & ~atEnd
    const star = this.#rows[node * ROW + STAR_CHILD] as number
    if (star !== NO_CHILD) this.#walkSet(star, from + 1, left)
    const wildcards = Number(hash !== NO_CHILD) + Number(star !== NO_CHILD)
    if (this.#rows[node * ROW + CHILD_COUNT] === wildcards) return
    while (left !== 0) {
      this.#steps++
      const bit = lowestBit(left)
      const same = (key.repeatsOf(from + bit) << bit) & left
      left ^= same
      const child = this.#edges.find(node, key, from + bit)
      if (child !== NO_CHILD) this.#walkSet(child, from + 1, same)
    }
  }

  #collect(node: number): void {
    // With `#`, a match can reach a node in several ways. Its targets are collected only once.
    const seen = node * ROW + SEEN
    if (this.#rows[seen] === this.#stamp) return
    this.#rows[seen] = this.#stamp
    const out = this.#out as TargetSink<T>
    const single = this.#single[node]
    if (single !== undefined) out.push(single)
    else this.#many[node]?.collect(out)
  }

  #wordsOf(bindingKey: string): readonly string[] {
    return bindingKey === '' ? [] : bindingKey.split(this.#syntax.separator)
  }

  #childFor(node: number, word: string): number {
    if (word === this.#syntax.one) return this.#wildcardFor(node, STAR_CHILD)
    if (word === this.#syntax.any) return this.#wildcardFor(node, HASH_CHILD)
    const found = this.#edges.findWord(node, word)
    if (found !== NO_CHILD) return found
    const child = this.#newNode(node)
    this.#edges.add(node, word, child)
    return child
  }

  #wildcardFor(node: number, column: number): number {
    const found = this.#rows[node * ROW + column] as number
    if (found !== NO_CHILD) return found
    // `#newNode` may replace `#rows`, so it has to be called first.
    const child = this.#newNode(node)
    this.#rows[node * ROW + column] = child
    return child
  }

  #newNode(parent: number): number {
    const node = this.#freeNodes.pop() ?? this.#nodeBound++
    if (node * ROW >= this.#rows.length) {
      const rows = new Int32Array(2 * this.#rows.length)
      rows.set(this.#rows)
      this.#rows = rows
    }
    this.#single[node] = undefined
    this.#many[node] = undefined
    this.#countChild(parent, 1)
    return node
  }

  #countChild(node: number, change: number): void {
    const at = node * ROW + CHILD_COUNT
    this.#rows[at] = (this.#rows[at] as number) + change
  }

  /** Follows the words from `at` on, removes the target there, and then the nodes that have become empty. */
  #removeFrom(node: number, words: readonly string[], at: number, target: T): void {
    const word = words[at]
    if (word === undefined) {
      this.#removeTarget(node, target)
      return
    }
    const { one, any } = this.#syntax
    const column = word === one ? STAR_CHILD : HASH_CHILD
    const wild = word === one || word === any
    const child = wild
      ? (this.#rows[node * ROW + column] as number)
      : this.#edges.findWord(node, word)
    if (child === NO_CHILD) return
    this.#removeFrom(child, words, at + 1, target)
    if (!this.#isEmpty(child)) return
    if (wild) this.#rows[node * ROW + column] = NO_CHILD
    else this.#edges.delete(node, word)
    this.#countChild(node, -1)
    this.#freeNodes.push(child)
  }

  #removeTarget(node: number, target: T): void {
    if (this.#single[node] === target) this.#single[node] = undefined
    const many = this.#many[node]
    if (many === undefined) return
    many.remove(target)
    if (many.items.length === 0) this.#many[node] = undefined
  }

  #isEmpty(node: number): boolean {
    if (this.#rows[node * ROW + CHILD_COUNT] !== 0) return false
    return this.#single[node] === undefined && this.#many[node] === undefined
  }
}

function lowestBit(bits: number): number {
  return 31 - Math.clz32(bits & -bits)
}
