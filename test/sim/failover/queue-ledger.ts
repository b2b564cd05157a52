// What the consumers of one queue have got. Each body is the name of a publisher's connection and a number from 1 on.

import { check } from '../violation.ts'
import type { ScriptedClient } from './scripted-client.ts'

export class QueueLedger {
  readonly name: string
  readonly consumers: ScriptedClient<unknown>[] = []
  private readonly deliveredFirst: Set<string> = new Set()
  private readonly seen: Set<string> = new Set()
  private readonly acknowledged: Set<string> = new Set()
  /** The messages that a consumer has, or has acknowledged, and so has no reason to expect again. */
  private readonly taken: Set<string> = new Set()

  /** A message that comes after its delivery time can overtake others. */
  private readonly keepsOrder: boolean

  constructor(name: string, keepsOrder: boolean) {
    this.name = name
    this.keepsOrder = keepsOrder
  }

  onDelivery(body: string, isOrderly: boolean): void {
    const { name, consumers, seen, taken } = this
    // What was on its way to a connection that ends comes again, and later than newer messages.
    if (consumers.every(({ connections, roams }) => connections === 1 && !roams)) {
      const previous = body.replace(/\d+$/, (number) => String(Number(number) - 1))
      const isInOrder = consumers.length > 1 || previous.endsWith(' 0') || seen.has(previous)
      check(isInOrder || !this.keepsOrder, () => `${name} has delivered ${body} before ${previous}`)
      check(!isOrderly || !taken.has(body), () => `${name} has delivered ${body} twice`)
    }
    seen.add(body)
    taken.add(body)
  }

  /** It is not marked as redelivered. A slow node can still pass it on after a later delivery. */
  onFirstDelivery(body: string): void {
    check(!this.deliveredFirst.has(body), () => `${this.name} has delivered ${body} twice as new`)
    this.deliveredFirst.add(body)
  }

  onSettled(body: string, isRequeued: boolean): void {
    if (isRequeued) this.taken.delete(body)
    else this.acknowledged.add(body)
  }

  missingOf(confirmed: readonly string[]): string | undefined {
    return confirmed.findLast((body) => !this.acknowledged.has(body))
  }
}
