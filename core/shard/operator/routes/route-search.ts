// One search of the shard's router for a message that is only tried, with what each exchange has done in it.

import type { RouteStep, TriedHead } from '../../../../shared/bus/route-commands.ts'
import type { ExchangeRecord, RouteTarget } from '../../../../shared/topology/records.ts'
import { FanoutTable } from '../../../model/routing/key-tables.ts'
import type { Route, RouteOrigin, RouteRules, Router } from '../../../model/routing/router.ts'
import { newRoute } from '../../../model/routing/router.ts'
import type { TargetList } from '../../../model/routing/target-list.ts'
import { DecodedFacts } from '../../dispatch/message-facts.ts'

export interface TriedMessage {
  readonly head: TriedHead
  /** Without these, the message stands for all that have any routing keys, or any headers and properties. */
  readonly hasKeys: boolean
  readonly hasContent: boolean
}

/** What an exchange has done with the message. */
export interface Visit {
  readonly targets: readonly RouteTarget[]
  /** Set if `targets` are all that it could choose. */
  readonly doubt: Exclude<RouteStep['doubt'], 'duplicate'>
  usesAlternate: boolean
}

/** What a search costs beside the router's steps (see RouteInput). */
const stepsPerSearch = 32

export class RouteSearch implements RouteRules {
  readonly origin: RouteOrigin
  readonly message: TriedMessage
  readonly facts: DecodedFacts = new DecodedFacts()
  readonly route: Route = newRoute()
  /** An exchange that delays the message is not visited before that is over. */
  readonly visits: Map<ExchangeRecord, Visit> = new Map()
  cost: number = stepsPerSearch
  private readonly seesSubscribers: boolean
  private lastToDraw: ExchangeRecord | undefined

  constructor(
    router: Router,
    origin: RouteOrigin,
    message: TriedMessage,
    seesSubscribers: boolean,
  ) {
    this.origin = origin
    this.message = message
    this.seesSubscribers = seesSubscribers
    const { bytes, exchangeAndKeySize, extraSize, propsSize } = message.head
    this.facts.look(bytes, exchangeAndKeySize + extraSize, propsSize)
    const { vhost } = origin.exchange
    router.route(vhost, bytes, 0, exchangeAndKeySize, extraSize, this.facts, this.route, this)
    this.cost += this.route.steps + this.facts.stepsPerRead
  }

  /** To ask an exchange would make it remember the message's id. */
  judgementOf(): boolean {
    return true
  }

  randomFor(exchange: ExchangeRecord): number {
    this.lastToDraw = exchange
    return 0
  }

  onMatched(exchange: ExchangeRecord, list: TargetList): void {
    const doubt = this.doubtAt(exchange)
    const found =
      doubt === undefined
        ? list.items.slice(0, list.count)
        : Array.from(exchange.outbound.values(), ({ destination }) => destination)
    const targets = [...new Set(found)].filter(({ id }) => id >= 0 || this.seesSubscribers)
    this.cost += found.length
    list.clear()
    for (const target of targets) list.push(target)
    // What is not known of the message may match no binding.
    const name = doubt === 'key' || doubt === 'content' ? exchange.alternate : undefined
    const alternate = name === undefined ? undefined : exchange.vhost.exchanges.get(name)
    if (alternate !== undefined) list.push(alternate)
    this.visits.set(exchange, { targets, doubt, usesAlternate: name !== undefined })
  }

  onAlternate(exchange: ExchangeRecord): void {
    ;(this.visits.get(exchange) as Visit).usesAlternate = true
  }

  private doubtAt(exchange: ExchangeRecord): Visit['doubt'] {
    const { table, outbound } = exchange
    if (exchange === this.lastToDraw) return outbound.size > 1 ? 'chance' : undefined
    if (!table.cacheable) return this.message.hasContent ? undefined : 'content'
    return this.message.hasKeys || table instanceof FanoutTable ? undefined : 'key'
  }
}
