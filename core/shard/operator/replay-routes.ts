// Finds where the messages of a replay go, and gives those for an exchange their new address.

import { routingSize } from '../../../shared/message/native-part.ts'
import type { ExchangeRecord, QueueRecord } from '../../../shared/topology/records.ts'
import { DeathEntry } from '../../model/message/death-entry.ts'
import { limitsLength } from '../../model/queue/length-limit.ts'
import { newRoute, unhindered } from '../../model/routing/router.ts'
import { addQueue, destinationsOf, without } from '../dispatch/destinations.ts'
import { DecodedFacts } from '../dispatch/message-facts.ts'
import type { Destinations } from '../state/destinations.ts'
import { newDestinations } from '../state/destinations.ts'
import { RouteCache } from '../state/route-cache.ts'
import type { ShardState } from '../state/shard-state.ts'

export interface ReplayRoute {
  readonly to: Destinations
  readonly copies: number
  /** A queue of another shard may be full, which this shard hears only after it has sent further messages. */
  readonly mayRefuseLate: boolean
}

/** Why a message goes nowhere. */
type NoRoute = 'unroutable' | 'own_stream'

export interface ReplayRoutes {
  readonly isDeleted: boolean
  /** The head that the last message gets; undefined: it keeps its own. */
  readonly head: DeathEntry | undefined
  /** What the search for the last route has cost (see RouteInput). */
  readonly steps: number
  find(row: number): ReplayRoute | NoRoute
}

/** Messages keep their exchange and routing key, by which consumers often tell what to do with them. */
export class RoutesToQueue implements ReplayRoutes {
  readonly head: undefined = undefined
  readonly steps: number = 0
  private readonly state: ShardState
  private readonly stream: QueueRecord
  private readonly name: string
  private known: { readonly version: number; readonly route: ReplayRoute } | undefined

  constructor(state: ShardState, stream: QueueRecord, name: string) {
    this.state = state
    this.stream = stream
    this.name = name
  }

  get isDeleted(): boolean {
    return !this.stream.vhost.queues.has(this.name)
  }

  find(): ReplayRoute {
    const { state } = this
    const { version } = state.topology
    if (this.known?.version === version) return this.known.route
    const queue = this.stream.vhost.queues.get(this.name) as QueueRecord
    const to = newDestinations()
    addQueue(state, to, queue)
    this.known = { version, route: routeTo(state, to, [queue]) }
    return this.known.route
  }
}

/**
 * No exchange delays a message or drops it as a duplicate, since it is repeated on purpose and in order. The stream
 * itself gets no copy: it is often bound to the exchange, and would have its history twice.
 */
export class RoutesByExchange implements ReplayRoutes {
  readonly head: DeathEntry = new DeathEntry()
  steps: number = 0
  private readonly state: ShardState
  private readonly stream: QueueRecord
  private readonly exchange: ExchangeRecord
  private readonly routingKey: string | undefined
  private readonly cache: RouteCache<ReplayRoute | NoRoute> = new RouteCache()
  private readonly route = newRoute()
  private readonly facts = new DecodedFacts()

  /** Without `routingKey`, each message keeps its own. */
  constructor(
    state: ShardState,
    stream: QueueRecord,
    exchange: ExchangeRecord,
    routingKey: string | undefined,
  ) {
    this.state = state
    this.stream = stream
    this.exchange = exchange
    this.routingKey = routingKey
  }

  get isDeleted(): boolean {
    return this.exchange.deleted
  }

  find(row: number): ReplayRoute | NoRoute {
    const { cache, exchange, facts, head, route, routingKey } = this
    const { arena, messages, router, topology } = this.state
    const sizes = {
      exchangeAndKey: messages.exchangeAndKeySize[row] as number,
      extra: messages.extraSize[row] as number,
      props: messages.propsSize[row] as number,
    }
    const source = arena.slab(messages.slab[row] as number)
    const target = { exchange: exchange.name, routingKey }
    head.redirect(source, messages.at[row] as number, sizes, target, true)
    const { bytes, exchangeAndKeySize, extraSize, propsSize } = head
    this.steps = 0
    if (exchangeAndKeySize + extraSize + propsSize > arena.slabBytes) return 'unroutable'
    const keysEnd = routingSize(bytes, 0, exchangeAndKeySize, extraSize)
    const known = cache.find(topology.version, 0, bytes, 0, keysEnd)
    if (known !== undefined) return known
    facts.look(bytes, exchangeAndKeySize + extraSize, propsSize)
    router.route(exchange.vhost, bytes, 0, exchangeAndKeySize, extraSize, facts, route, unhindered)
    this.steps = route.steps
    const found = this.withoutStream()
    if (route.cacheable) cache.add(0, bytes, 0, keysEnd, found, route.queues.length)
    return found
  }

  private withoutStream(): ReplayRoute | NoRoute {
    const { route, state, stream } = this
    const queues = route.queues.filter(({ id }) => id !== stream.id)
    if (queues.length === 0) return route.queues.length === 0 ? 'unroutable' : 'own_stream'
    const to = without(destinationsOf(state, route), (id) => id === stream.id)
    return routeTo(state, to, queues)
  }
}

function routeTo(state: ShardState, to: Destinations, queues: readonly QueueRecord[]): ReplayRoute {
  const mayRefuseLate = queues.some(
    ({ settings, shard }) =>
      shard !== state.shard && settings.overflow !== 'drop-head' && limitsLength(settings),
  )
  return { to, copies: queues.length, mayRefuseLate }
}
