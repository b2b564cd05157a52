// Some tables give memory back only as new messages come, or never. During a memory alarm none come, so the alarm
// would outlast its cause.

import { Alarm, NodeWord } from '../../shared/bus/link.ts'
import { MessageQueue } from '../model/queue/message-queue.ts'
import type { DeduplicatingExchanges } from './dispatch/deduplicating-exchanges.ts'
import { historyBytesInAlarm } from './state/recent-histories.ts'
import type { ShardState } from './state/shard-state.ts'

const restMs = 2000
/** The shard rests a millisecond longer for so many ids, so that looking at them takes about 5 % of its time. */
const idsPerMs = 1000

export class MemoryRelief {
  private readonly state: ShardState
  private readonly exchanges: DeduplicatingExchanges
  private dueAt = 0

  constructor(state: ShardState, exchanges: DeduplicatingExchanges) {
    this.state = state
    this.exchanges = exchanges
  }

  turn(now: number): void {
    const { nodeWords, messages, queues } = this.state
    if ((Atomics.load(nodeWords, NodeWord.alarms) & Alarm.memory) === 0 || now < this.dueAt) return
    this.state.histories.trim(historyBytesInAlarm)
    messages.shrink()
    let ids = this.exchanges.forgetExpired()
    for (const queue of queues.loaded.values())
      if (queue instanceof MessageQueue) ids += queue.messages.ids?.forgetExpired() ?? 0
    this.dueAt = now + restMs + ids / idsPerMs
  }
}
