// Scheduled messages that have a token (`x-opt-deferral-token`), by which a consumer of AMQP 1.0 can claim them before
// their time. A claimed message stays scheduled until its consumer can take it, so nothing has to be undone if that
// consumer goes.

import {
  decodeHeader,
  deferralTokenBytesMax,
  deferralTokenKey,
  PropertyScan,
} from '../../../shared/message/properties.ts'
import { textOf } from '../../../shared/message/value.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { Consumer } from './consumer.ts'

/** Tokens stay in memory. Further messages of a queue cannot be claimed, and come at their time. */
const deferredMax = 1_000_000

const scan = new PropertyScan()
const none: ReadonlySet<number> = new Set()

export function deferralTokenOf(messages: MessageTable, row: number): string | undefined {
  const bytes = messages.slabBytesOf(messages.slab[row] as number)
  const at = messages.propsAt(row)
  scan.scan(bytes, at, messages.propsSize[row] as number)
  const token = textOf(decodeHeader(scan, bytes, deferralTokenKey))
  return token !== undefined && token.length <= deferralTokenBytesMax ? token : undefined
}

export class DeferredMessages {
  private readonly positions: Map<string, Set<number>> = new Map()
  private readonly tokens: Map<number, string> = new Map()
  /** For each token: the claim is for the messages below this position, not for those that are deferred after it. */
  private readonly claims: Map<Consumer, Map<string, number>> = new Map()

  add(position: number, token: string): void {
    if (this.tokens.size >= deferredMax) return
    this.tokens.set(position, token)
    this.positions.getOrInsertComputed(token, () => new Set()).add(position)
  }

  has(position: number): boolean {
    return this.tokens.has(position)
  }

  remove(position: number): void {
    const token = this.tokens.get(position)
    if (token === undefined) return
    this.tokens.delete(position)
    const positions = this.positions.get(token)
    positions?.delete(position)
    if (positions?.size === 0) this.positions.delete(token)
  }

  /** `areAllKnown` is false while a restart still reads the messages, so that any token may yet turn up. */
  claim(consumer: Consumer, token: string, below: number, areAllKnown: boolean): void {
    if (areAllKnown && !this.positions.has(token)) return
    this.claims.getOrInsertComputed(consumer, () => new Map()).set(token, below)
  }

  get hasClaims(): boolean {
    return this.claims.size > 0
  }

  /** The consumers that have claims. */
  *claimants(): Generator<Consumer> {
    for (const [consumer, claims] of this.claims) {
      if (consumer.ended || claims.size === 0) this.claims.delete(consumer)
      else yield consumer
    }
  }

  /** The positions that the consumer has claimed, the oldest of each token first. Claims without any are dropped. */
  *claimedBy(consumer: Consumer): Generator<number> {
    const claims = this.claims.get(consumer)
    for (const [token, below] of claims ?? []) {
      let isOpen = false
      for (const position of this.positions.get(token) ?? none) {
        if (position >= below) continue
        yield position
        isOpen ||= this.has(position)
      }
      if (!isOpen) claims?.delete(token)
    }
  }
}
