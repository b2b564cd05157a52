// To forward an HTTP client costs two main threads a TLS handshake, and those threads carry all messages and pings
// too. So only a few clients are forwarded at a time. Addresses take turns, so that a flood from others does not
// make a load balancer's health check fail.

import { readFileSync } from 'node:fs'
import { descriptorBudget } from '../../../shared/system/descriptor-budget.ts'

export const forwardsAtOnce = 4
/** A client that takes longer waits for a leader, which costs nothing, so the next one may begin. */
export const turnMsMax = 250

interface Waiting {
  readonly begin: () => void
  readonly refuse: (error: Error) => void
}

export class ForwardQueue {
  /** The first address is next. */
  private readonly byAddress: Map<string, Waiting[]> = new Map()
  private waiting = 0
  private running = 0

  /** Calls `forward` in the client's turn. Throws if too many wait, and most of them from its address. */
  async run(address: string, forward: () => Promise<void>): Promise<void> {
    if (this.running < forwardsAtOnce) this.running++
    else await new Promise<void>((begin, refuse) => this.add(address, { begin, refuse }))
    const { promise: turnEnded, resolve: endTurn } = Promise.withResolvers<void>()
    void turnEnded.then(() => setImmediate(() => this.next()))
    const timer = setTimeout(endTurn, turnMsMax)
    try {
      await forward()
    } finally {
      clearTimeout(timer)
      endTurn()
    }
  }

  private add(address: string, client: Waiting): void {
    const own = this.byAddress.get(address) ?? []
    this.byAddress.set(address, own)
    own.push(client)
    if (this.waiting < descriptorBudget(readFileSync).waitingForwardsMax) return void this.waiting++
    let longest = own
    for (const each of this.byAddress.values()) if (each.length > longest.length) longest = each
    longest.pop()?.refuse(new Error('too many clients connect at once'))
    if (own.length === 0) this.byAddress.delete(address)
  }

  private next(): void {
    const [first] = this.byAddress
    if (first === undefined) return void this.running--
    const [address, clients] = first
    this.waiting--
    clients.shift()?.begin()
    this.byAddress.delete(address)
    if (clients.length > 0) this.byAddress.set(address, clients)
  }
}
