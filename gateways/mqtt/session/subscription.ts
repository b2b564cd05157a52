// The subscriptions of a session, and how they want a message to be delivered.

import { TextMap } from '../../../shared/text-map.ts'
import type { SharedFilter } from '../mapping/topic.ts'
import { matches } from '../mapping/topic.ts'
import { FilterTrie } from './filter-trie.ts'

export interface Subscription {
  /** The filter as the client gave it, with `$share/` and the group. */
  readonly name: string
  /** The filter that is compared with topics. */
  readonly filter: string
  readonly shared: SharedFilter | undefined
  readonly qos: number
  readonly noLocal: boolean
  readonly retainAsPublished: boolean
  readonly retainHandling: number
  /** The subscription identifier, 0 if there is none. */
  readonly id: number
}

/**
 * How a session wants a message to be delivered: what all its matching subscriptions say together.
 */
export interface Wish {
  /** The highest QoS among them. */
  readonly qos: number
  readonly ids: readonly number[]
  readonly retainAsPublished: boolean
  /** Some of them do not want messages that the client itself has published. */
  readonly noLocal: boolean
  /** With `noLocal`: what the others say together, if there are any. */
  readonly local: Wish | undefined
}

/** Up to this number of filters, a loop over all is faster than a tree. */
const loopMax = 8
/** A level of a filter can be two bytes, but takes so many in the broker. */
const levelBytes = 200
/** The filters of a session may have so many levels together. */
export const levelsMax = 500_000

export class SubscriptionSet {
  readonly byName: TextMap<Subscription>
  /** How many subscriptions have a QoS above 0 and are not shared. */
  queued: number
  private trie: FilterTrie<Subscription> | undefined
  private levels = 0

  constructor() {
    this.byName = new TextMap()
    this.queued = 0
    this.trie = undefined
  }

  hasRoomFor({ filter, name }: Subscription): boolean {
    return this.byName.has(name) || this.levels + levelsOf(filter) <= levelsMax
  }

  add(subscription: Subscription): void {
    this.remove(subscription.name)
    this.byName.set(subscription.name, subscription)
    this.levels += levelsOf(subscription.filter)
    if (subscription.shared !== undefined) return
    if (subscription.qos > 0) this.queued++
    if (this.trie !== undefined) this.trie.add(subscription.filter, subscription)
    else if (this.byName.size > loopMax) this.index()
  }

  remove(name: string): Subscription | undefined {
    const subscription = this.byName.get(name)
    if (subscription === undefined) return undefined
    this.byName.delete(name)
    this.levels -= levelsOf(subscription.filter)
    if (subscription.shared !== undefined) return subscription
    if (subscription.qos > 0) this.queued--
    this.trie?.remove(subscription.filter, subscription)
    return subscription
  }

  /**
   * How the subscriptions that match `topic` want a message. Shared ones do not count. Undefined if
   * none matches.
   */
  wish(topic: string): Wish | undefined {
    const found: Subscription[] = []
    if (this.trie !== undefined) this.trie.match(topic, found)
    else {
      for (const each of this.byName.values()) {
        if (each.shared === undefined && matches(each.filter, topic)) found.push(each)
      }
    }
    return found.length === 0 ? undefined : wishOf(found)
  }

  /**
   * The same for shared subscriptions. They may have ended since they gave the message to the
   * session, so there is always an answer.
   */
  sharedWish(topic: string): Wish {
    const found = [...this.byName.values()].filter(
      ({ filter, shared }) => shared !== undefined && matches(filter, topic),
    )
    if (found.length === 0) return anyWish
    // Only a subscription of QoS 2 gives messages, though it may have been lowered since.
    const givers = found.filter(({ qos }) => qos === 2)
    return { ...wishOf(givers.length > 0 ? givers : found), noLocal: false }
  }

  /**
   * Whether a subscription above QoS 0 matches, so that the client gets the message from its queue.
   */
  isQueued(topic: string): boolean {
    if (this.queued === 0) return false
    const wish = this.wish(topic)
    return wish !== undefined && wish.qos > 0
  }

  private index(): void {
    this.trie = new FilterTrie()
    for (const each of this.byName.values()) {
      if (each.shared === undefined) this.trie.add(each.filter, each)
    }
  }
}

/** About how much memory a subscription takes, beside the text of its filter. */
export function memoryOf({ filter }: Subscription): number {
  return levelBytes * (2 + levelsOf(filter))
}

function levelsOf(filter: string): number {
  return filter.split('/').length
}

export function wishOf(subscriptions: readonly Subscription[]): Wish {
  let qos = 0
  let retainAsPublished = false
  let noLocal = false
  const ids: number[] = []
  for (const each of subscriptions) {
    qos = Math.max(qos, each.qos)
    retainAsPublished ||= each.retainAsPublished
    noLocal ||= each.noLocal
    if (each.id !== 0) ids.push(each.id)
  }
  const isMixed = noLocal && subscriptions.some((each) => !each.noLocal)
  const local = isMixed ? wishOf(subscriptions.filter((each) => !each.noLocal)) : undefined
  return { qos, ids, retainAsPublished, noLocal, local }
}

const anyWish: Wish = {
  qos: 2,
  ids: [],
  retainAsPublished: false,
  noLocal: false,
  local: undefined,
}
