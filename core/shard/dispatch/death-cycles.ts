// Detects dead-letter cycles. As in RabbitMQ, a dead letter does not return to a queue in which it
// has died before, unless a consumer has rejected it since.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { PastDeath } from '../../model/message/death-entry.ts'
import { isDeathCycle } from '../../model/message/death-entry.ts'
import type { Destinations } from '../state/destinations.ts'
import { idsOf } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'
import { without } from './destinations.ts'

/** With up to six queues that dead-letter to each other, a message never reaches this. */
const copiesMax = 1000
/** Retries usually give up before. */
const rejectionsMax = 10

export class DeathCycles {
  private readonly state: ShardState
  private readonly reportOnce: (queue: QueueRecord, text: string) => void

  constructor(state: ShardState, reportOnce: (queue: QueueRecord, text: string) => void) {
    this.state = state
    this.reportOnce = reportOnce
  }

  /** Whether the queue `id` must not get a message with these deaths (newest first) again. */
  isCycle(deaths: readonly PastDeath[], id: number): boolean {
    const queue = this.state.topology.queuesById.get(id)
    if (queue === undefined || !isDeathCycle(deaths, queue.name)) return false
    this.reportOnce(queue, 'dead letters that come back to it are dropped')
    return true
  }

  /**
   * Remembers for operators that a message with these deaths keeps coming back to the queue `id`. Only rejections
   * count, since every other cycle ends after one round.
   */
  noteCircle(deaths: readonly PastDeath[], id: number): void {
    const latest = deaths[0]
    if (latest?.reason !== 'rejected' || latest.count <= rejectionsMax) return
    const counts = this.state.queues.get(id)?.counts
    if (counts === undefined) return
    const passed = deaths.filter(({ count, queue }) => count > 1 && queue !== latest.queue)
    const way = [...new Set(passed.map(({ queue }) => queue))].reverse()
    counts.circle = { rejections: latest.count, way, at: this.state.clock.wall }
  }

  /**
   * Queues that all dead-letter to each other pass a message on in every possible order, which makes over a billion
   * copies in 12 queues. `route` is where a dead letter would go, and `to` is that without its cycles. Returns `to`, but
   * without the queues that dead-letter if there are very many copies by now.
   */
  limitCopies(deaths: readonly PastDeath[], route: Destinations, to: Destinations): Destinations {
    if (to === route || deaths.length < 2) return to
    const { queuesById } = this.state.topology
    const queues = idsOf(route)
      .flatMap((id) => queuesById.get(id) ?? [])
      .filter(({ settings }) => settings.deadLetterExchange !== undefined)
    const passed = queues.filter(({ name }) => isDeathCycle(deaths, name))
    const copies = passed.reduce((product, _, i) => product * (queues.length - i), 1)
    if (passed.length < 2 || copies <= copiesMax) return to
    const text = `its dead letters multiply in a cycle, so copies beyond ${copiesMax} are not passed on`
    this.reportOnce(queues[0] as QueueRecord, text)
    const ids = new Set(queues.map(({ id }) => id))
    return without(to, (id) => ids.has(id))
  }
}
