// Keeps the counters of a shard's queues and exchanges in shared memory, where the HTTP API reads them.

import type { ShardCounters as CounterMemories } from '../../../shared/bus/mail.ts'
import type { QueueSettings } from '../../../shared/queue-settings.ts'
import type { ClientProtocol } from '../../../shared/statistics/client-protocols.ts'
import { clientProtocols } from '../../../shared/statistics/client-protocols.ts'
import {
  bodySizes,
  ExchangeColumn,
  exchangeLayout,
  NodeColumn,
  nodeLayout,
  ProtocolColumn,
  protocolLayout,
  QueueColumn,
  queueLayout,
} from '../../../shared/statistics/columns.ts'
import { CounterTable, createCounters } from '../../../shared/statistics/counter-table.ts'
import { deadLetterStrategies, queueKinds } from '../../../shared/statistics/queue-kinds.ts'
import { keepsDeadLetters } from '../../model/queue/death.ts'
import { createLatencyMemories } from '../../model/queue/latencies.ts'
import type { Queue } from '../../model/queue/queue.ts'

/**
 * Queues of the node that have histograms of their own. These take 1 KB each, and the statistics of 100,000
 * queues should not take more than 100 MB.
 */
const timedQueuesMax = 12 * 1024

/** The memory for the counters of one of `shards` shards, with up to so many queues, and exchanges. */
export function createShardCounters(rows: number, shards: number = 1): CounterMemories {
  return {
    queues: createCounters(queueLayout, rows),
    exchanges: createCounters(exchangeLayout, rows),
    kinds: createCounters(queueLayout, queueKinds.length),
    protocols: createCounters(protocolLayout, clientProtocols.length),
    node: createCounters(nodeLayout, 1),
    ...createLatencyMemories(Math.min(rows, Math.ceil(timedQueuesMax / shards))),
  }
}

/** Bodies of more bytes are counted one by one, by their size. */
export const smallBody: number = bodySizes[0] as number

/** What was published by one route in this turn. */
export class RouteCounts {
  readonly exchange: number
  /** The exchange's row; -1: nothing was published yet. */
  exchangeRow: number = -1
  /** Queues that each message goes to. */
  readonly copies: number
  /** Row of the protocol that the messages come by. */
  readonly protocolRow: number
  published: number = 0
  /** Messages whose publishers wait for a confirm. */
  confirmed: number = 0
  returned: number = 0
  /** Size of all bodies together. */
  bytes: number = 0
  /** How many bodies had more than `smallBody` bytes. */
  largeBodies: number = 0

  constructor(exchange: number, copies: number, protocolRow: number) {
    this.exchange = exchange
    this.copies = copies
    this.protocolRow = protocolRow
  }
}

/** What queues have at the moment, and all of a kind together. */
const addedGauges: readonly number[] = [
  QueueColumn.ready,
  QueueColumn.delayed,
  QueueColumn.unacknowledged,
  QueueColumn.consumers,
  QueueColumn.readyBytes,
  QueueColumn.unacknowledgedBytes,
]

export class ShardCounters {
  private readonly exchanges: CounterTable
  private readonly queues: CounterTable
  private readonly kinds: CounterTable
  private readonly protocols: CounterTable
  private readonly node: CounterTable
  /** Rows by the index in `queueKinds`, and by protocol. */
  private readonly kindRows: readonly number[]
  private readonly protocolRows: Readonly<Record<ClientProtocol, number>>
  private readonly nodeRow: number
  private readonly exchangeRows: Map<number, number>
  private readonly changed: Queue[]
  private readonly routes: RouteCounts[]
  /** What `NodeColumn.asked` was when the counters were written. */
  private answered: number

  constructor(memory: CounterMemories = createShardCounters(0)) {
    this.exchanges = new CounterTable(memory.exchanges)
    this.queues = new CounterTable(memory.queues)
    this.kinds = new CounterTable(memory.kinds)
    this.protocols = new CounterTable(memory.protocols)
    this.node = new CounterTable(memory.node)
    this.kindRows = queueKinds.map((_, index) => this.kinds.open(index + 1))
    this.protocolRows = Object.fromEntries(
      clientProtocols.map((name, index) => [name, this.protocols.open(index + 1)]),
    ) as Record<ClientProtocol, number>
    this.nodeRow = this.node.open(1)
    this.changed = []
    this.exchangeRows = new Map()
    this.routes = []
    this.answered = 0
  }

  /** A row of zeros for a queue that is not loaded. It is given to `open` or `closeRow` later. */
  openRow(id: number): number {
    return this.queues.open(id)
  }

  closeRow(row: number): void {
    this.queues.close(row)
  }

  /** From now on the counts of the queue are written to its row. */
  open(queue: Queue, row: number = this.openRow(queue.id)): void {
    const { counts } = queue
    counts.row = row
    counts.kindRow = this.kindRowOf(queue)
    this.onChanged(queue)
  }

  /** The queue has other settings, and may be of another kind now. */
  onConfigured(queue: Queue): void {
    const { counts } = queue
    const kindRow = this.kindRowOf(queue)
    if (kindRow === counts.kindRow) return
    this.write(queue)
    for (const column of addedGauges) {
      const value = this.queues.values[counts.row + column] as number
      add(this.kinds, counts.kindRow + column, -value)
      add(this.kinds, kindRow + column, value)
    }
    counts.kindRow = kindRow
  }

  close(queue: Queue): void {
    const { counts } = queue
    const { kindRow, row } = counts
    if (row < 0) return
    this.write(queue)
    for (const column of addedGauges) this.count(row, kindRow, column, 0)
    counts.row = -1
    this.queues.close(row)
  }

  /** Has the queue written at the end of the turn. */
  readonly onChanged = (queue: Queue): void => {
    if (queue.counts.isChanged) return
    queue.counts.isChanged = true
    this.changed.push(queue)
  }

  /** Counts something that happens to the node; `column` is one of NodeColumn. */
  onNode(column: number, count = 1): void {
    add(this.node, this.nodeRow + column, count)
  }

  /** Counts for a protocol; `column` is one of ProtocolColumn. */
  onProtocol(protocol: ClientProtocol, column: number, count: number): void {
    add(this.protocols, this.protocolRows[protocol] + column, count)
  }

  /** For a new route, whose messages go to so many queues. */
  countsFor(exchange: number, copies: number, protocol: ClientProtocol): RouteCounts {
    return new RouteCounts(exchange, copies, this.protocolRows[protocol])
  }

  /** A body was published by this route that is larger than `smallBody`. */
  onLargeBody(route: RouteCounts, size: number): void {
    let column = ProtocolColumn.sizes as number
    for (let i = 0; i < bodySizes.length && size > (bodySizes[i] as number); i++) column++
    add(this.protocols, route.protocolRow + column, 1)
    route.largeBodies++
  }

  /** To be called with the first message of a turn that takes a route. */
  onRouteUsed(route: RouteCounts): void {
    this.routes.push(route)
  }

  /** The exchange is deleted. */
  closeExchange(id: number): void {
    this.writeRoutes()
    const row = this.exchangeRows.get(id)
    if (row === undefined) return
    this.exchangeRows.delete(id)
    this.exchanges.close(row)
  }

  onRefusedWhenDue(exchange: number): void {
    add(this.exchanges, this.exchangeRowOf(exchange) + ExchangeColumn.refusedWhenDue, 1)
  }

  onDroppedWhenDue(exchange: number): void {
    add(this.exchanges, this.exchangeRowOf(exchange) + ExchangeColumn.droppedWhenDue, 1)
  }

  /** The route is still in use after its exchange was deleted, so it counts only for the sums. */
  detachRoute(route: RouteCounts): void {
    route.exchangeRow = this.exchanges.closedRow
  }

  /** Whether a reader waits for the latest counters. */
  get isAsked(): boolean {
    return this.node.values[this.nodeRow + NodeColumn.asked] !== this.answered
  }

  /** Whether the counters hold all that clients were told. */
  get areWritten(): boolean {
    const { values } = this.node
    return values[this.nodeRow + NodeColumn.written] === values[this.nodeRow + NodeColumn.told]
  }

  /**
   * To be called before answers are sent: who gets them may ask for the counters next. Answers that have
   * changed no counter do not count, or each HTTP request would wait because of its own login.
   */
  onTold(): void {
    if (this.changed.length === 0 && this.routes.length === 0) return
    add(this.node, this.nodeRow + NodeColumn.told, 1)
  }

  /** Writes what has changed since the last call. Returns for how many queues. */
  flush(): number {
    const { changed } = this
    const count = changed.length
    this.writeRoutes()
    for (let i = 0; i < changed.length; i++) {
      const queue = changed[i] as Queue
      queue.counts.isChanged = false
      if (queue.counts.row >= 0) this.write(queue)
    }
    changed.length = 0
    const { values } = this.node
    values[this.nodeRow + NodeColumn.written] = values[this.nodeRow + NodeColumn.told] as number
    this.answered = values[this.nodeRow + NodeColumn.asked] as number
    return count
  }

  private writeRoutes(): void {
    const { routes } = this
    for (let i = 0; i < routes.length; i++) this.writeRoute(routes[i] as RouteCounts)
    routes.length = 0
  }

  // HOT: once per turn and route that was used
  private writeRoute(route: RouteCounts): void {
    if (route.exchangeRow < 0) route.exchangeRow = this.exchangeRowOf(route.exchange)
    const { bytes, copies, confirmed, protocolRow, published, returned } = route
    const row = route.exchangeRow
    const dropped = copies === 0 ? published - returned : 0
    const { exchanges, protocols } = this
    add(exchanges, row + ExchangeColumn.published, published)
    add(exchanges, row + ExchangeColumn.routed, published * copies)
    add(exchanges, row + ExchangeColumn.confirmed, confirmed)
    add(exchanges, row + ExchangeColumn.returned, returned)
    add(exchanges, row + ExchangeColumn.dropped, dropped)
    add(protocols, protocolRow + ProtocolColumn.published, published)
    add(protocols, protocolRow + ProtocolColumn.toConfirm, confirmed)
    add(protocols, protocolRow + ProtocolColumn.routed, published * copies)
    add(protocols, protocolRow + ProtocolColumn.returned, returned)
    add(protocols, protocolRow + ProtocolColumn.dropped, dropped)
    add(protocols, protocolRow + ProtocolColumn.bytes, bytes)
    add(protocols, protocolRow + ProtocolColumn.sizes, published - route.largeBodies)
    route.published = 0
    route.confirmed = 0
    route.returned = 0
    route.bytes = 0
    route.largeBodies = 0
  }

  private exchangeRowOf(id: number): number {
    let row = this.exchangeRows.get(id)
    if (row === undefined) {
      row = this.exchanges.open(id)
      this.exchangeRows.set(id, row)
    }
    return row
  }

  private kindRowOf(queue: Queue): number {
    return this.kindRows[kindOf(queue.settings)] as number
  }

  // HOT: once per turn and queue that was used
  private write(queue: Queue): void {
    const { values } = this.queues
    const { consumers, counts } = queue
    const { kindRow: kind, row } = counts
    values[row + QueueColumn.oldestArrival] = queue.oldestArrival()
    values[row + QueueColumn.headTimestamp] = queue.headTimestamp()
    this.count(row, kind, QueueColumn.ready, queue.readyCount())
    this.count(row, kind, QueueColumn.delayed, queue.delayedCount())
    this.count(row, kind, QueueColumn.unacknowledged, queue.unackedCount)
    this.count(row, kind, QueueColumn.consumers, consumers.all.size)
    this.count(row, kind, QueueColumn.readyBytes, queue.readyBytes())
    this.count(row, kind, QueueColumn.unacknowledgedBytes, queue.unackedBytes)
    this.count(row, kind, QueueColumn.published, counts.published)
    this.count(row, kind, QueueColumn.delivered, counts.delivered)
    this.count(row, kind, QueueColumn.deliveredNoAck, counts.deliveredNoAck)
    this.count(row, kind, QueueColumn.got, counts.got)
    this.count(row, kind, QueueColumn.gotNoAck, counts.gotNoAck)
    this.count(row, kind, QueueColumn.gotEmpty, counts.gotEmpty)
    this.count(row, kind, QueueColumn.redelivered, counts.redelivered)
    this.count(row, kind, QueueColumn.acknowledged, counts.acknowledged)
    this.count(row, kind, QueueColumn.rejected, counts.rejected)
    this.count(row, kind, QueueColumn.expired, counts.expired)
    this.count(row, kind, QueueColumn.overflowed, counts.overflowed)
    this.count(row, kind, QueueColumn.deadLettered, counts.deadLettered)
    this.count(row, kind, QueueColumn.diedOfLength, counts.diedOfLength)
    this.count(row, kind, QueueColumn.diedOfDeliveries, counts.diedOfDeliveries)
    this.count(row, kind, QueueColumn.deadLettersDropped, counts.deadLettersDropped)
    this.count(row, kind, QueueColumn.endlessReturns, counts.endlessReturns)
  }

  /** Writes a count of a queue. What it has grown by counts for all queues of its kind, too. */
  private count(row: number, kind: number, column: number, value: number): void {
    const { values } = this.queues
    const before = values[row + column] as number
    if (value === before) return
    values[row + column] = value
    add(this.kinds, kind + column, value - before)
  }
}

function add({ values }: CounterTable, at: number, count: number): void {
  values[at] = (values[at] as number) + count
}

/** The index in `queueKinds` of what a queue with these settings is. */
function kindOf(settings: QueueSettings): number {
  const type = settings.type === 'classic' ? 0 : settings.type === 'quorum' ? 1 : 2
  if (settings.deadLetterExchange === undefined) return type * deadLetterStrategies.length
  return type * deadLetterStrategies.length + (keepsDeadLetters(settings) ? 2 : 1)
}
