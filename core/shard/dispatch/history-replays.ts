// Gives a new binding of an x-recent-history exchange the messages of its history. The other shards learn of the
// binding a little later, so it also gets what they route until then: no message is missed, and none comes twice.

import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import type { ExchangeRecord, RouteTarget } from '../../../shared/topology/records.ts'
import type { BindingChange, TopologyChange } from '../../../shared/topology/topology-change.ts'
import { publishFlagsOf } from '../../model/message/publish-flags.ts'
import type { Route } from '../../model/routing/router.ts'
import { fromQueue, newRoute } from '../../model/routing/router.ts'
import type { Destinations } from '../state/destinations.ts'
import { newDestinations } from '../state/destinations.ts'
import type { HistoryListener, RecentHistory } from '../state/recent-histories.ts'
import type { ShardState } from '../state/shard-state.ts'
import { addQueue, destinationsOf } from './destinations.ts'
import { stepsPerCopy, stepsPerTurn } from './fan-out-scheduler.ts'
import { DecodedFacts } from './message-facts.ts'
import type { SplittingDispatcher } from './splitting-dispatcher.ts'

interface Replay extends HistoryListener {
  readonly history: RecentHistory
  readonly destination: RouteTarget
  /** The messages from `next` on are still to be sent, and are held for that. */
  readonly rows: number[]
  next: number
  /** The shards that do not know the binding yet. */
  readonly unaware: Set<number>
}

export class HistoryReplays {
  private readonly state: ShardState
  private readonly dispatcher: SplittingDispatcher
  private readonly replays: Set<Replay> = new Set()
  private readonly route: Route = newRoute()
  private readonly facts: DecodedFacts = new DecodedFacts()
  private readonly words: Int32Array = new Int32Array(entryWords + extentsMax * extentWords)
  private stepsLeft = stepsPerTurn

  constructor(state: ShardState, dispatcher: SplittingDispatcher) {
    this.state = state
    this.dispatcher = dispatcher
  }

  /**
   * The registry's shard has applied new decisions, and is about to spread them. The result, if there is one, has to be
   * called when a shard has answered.
   */
  begin(changes: readonly TopologyChange[]): ((shard: number) => void) | undefined {
    if (this.state.histories.byId.size === 0) return undefined
    const begun = changes.flatMap((each) => (each.change === 'bound' ? this.replayFor(each) : []))
    // What the client publishes after its `bind-ok` belongs behind the history.
    for (const replay of begun) this.send(replay)
    return (shard) => {
      for (const { unaware } of begun) unaware.delete(shard)
    }
  }

  /** Goes on with what has found no room or time. Returns whether it did anything. */
  turn(): boolean {
    if (this.replays.size > 0) for (const replay of this.replays) this.send(replay)
    const any = this.stepsLeft < stepsPerTurn
    this.stepsLeft = stepsPerTurn
    return any
  }

  private replayFor(change: BindingChange): Replay[] {
    const { histories, messages, peers, topology } = this.state
    const vhost = topology.vhostsById.get(change.vhost)
    const history = histories.byId.get(vhost?.exchanges.get(change.source)?.id ?? 0)
    const targets = change.destinationKind === 'queue' ? vhost?.queues : vhost?.exchanges
    const destination = targets?.get(change.destination)
    if (history === undefined || destination === undefined) return []
    const rows = history.rows()
    for (const row of rows) messages.hold(row)
    const unaware = new Set(peers.flatMap((peer) => peer?.shard ?? []))
    const onKept = (row: number, shard: number): void => {
      if (!unaware.has(shard)) return
      messages.hold(row)
      rows.push(row)
    }
    const replay = { history, destination, rows, next: 0, unaware, onKept }
    history.listeners.add(replay)
    this.replays.add(replay)
    return [replay]
  }

  private send(replay: Replay): void {
    const { dispatcher, state, words } = this
    const { messages } = state
    const { destination, rows } = replay
    for (; replay.next < rows.length; replay.next++) {
      if (this.stepsLeft <= 0) return
      const row = rows[replay.next] as number
      messages.writeEntry(row, words, 0)
      const flags = publishFlagsOf(messages, row)
      const to = this.destinationsIn(destination)
      if (!dispatcher.hasRoom(to, words, flags, 0)) return
      this.stepsLeft -= this.route.steps + stepsPerCopy * (1 + to.local.length)
      messages.arrival = state.clock.now
      dispatcher.send(to, words, flags, -1, undefined)
      messages.release(row)
    }
    if (replay.unaware.size > 0) return
    replay.history.listeners.delete(replay)
    this.replays.delete(replay)
  }

  /** Where the message in `words` goes from the end of the binding. */
  private destinationsIn(destination: RouteTarget): Destinations {
    this.route.steps = 0
    const to = newDestinations()
    if (destination.deleted) return to
    if (destination.kind === 'exchange') return this.routeFrom(destination)
    addQueue(this.state, to, destination)
    return to
  }

  private routeFrom(exchange: ExchangeRecord): Destinations {
    const { facts, route, state, words } = this
    const bytes = state.arena.slab(words[0] as number)
    const at = words[1] as number
    const extraAt = at + (words[2] as number)
    const extraSize = words[3] as number
    facts.look(bytes, extraAt + extraSize, words[4] as number)
    const rules = { ...fromQueue, origin: { exchange } }
    state.router.route(exchange.vhost, bytes, at, extraAt, extraSize, facts, route, rules)
    return destinationsOf(state, route)
  }
}
