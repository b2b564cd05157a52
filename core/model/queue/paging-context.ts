// What the parts of a queue that move messages between memory and disk need of their shard.

import type { Log } from '../log/log.ts'
import type { MessageTable } from '../message/message-table.ts'
import type { ShardClock } from '../time/clock.ts'
import type { TimerWheel } from '../time/timer-wheel.ts'

export interface PagingContext {
  readonly messages: MessageTable
  readonly log: Log
  readonly clock: ShardClock
  readonly timers: TimerWheel
}
