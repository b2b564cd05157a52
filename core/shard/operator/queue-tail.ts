// The live tail of a queue: copies of the latest messages that have come to it, whether they wait there
// or go straight to a consumer. A queue has one only while somebody keeps reading it.

import type { CommandAnswer, CommandOf, TailedMessage } from '../../../shared/bus/commands.ts'
import { readContent } from '../../model/message/entry-content.ts'
import type { ArrivalTap } from '../../model/queue/message-queue.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import { badRequest } from '../../model/topology/refusals.ts'
import type { ShardState } from '../state/shard-state.ts'

/** Nobody can read more, and a busy queue must not become slow for being watched. */
const copiesPerSecond = 20
const keptMax = 50
const bodyBytesMax = 4096
/** A message with larger properties counts as several, for both limits. */
const propertyBytesPerCopy = 4096
const idleTimeoutMs = 30_000

export function tailQueue(
  state: ShardState,
  queue: Queue,
  { from }: CommandOf<'tailQueue'>,
): CommandAnswer<'tailQueue'> {
  if (!(queue instanceof MessageQueue)) {
    return { error: badRequest("a stream has no live tail: consume it from the offset 'next'") }
  }
  const tail = queue.arrivals instanceof QueueTail ? queue.arrivals : new QueueTail(state, queue)
  queue.arrivals = tail
  return tail.read(from)
}

class QueueTail implements ArrivalTap, TimerOwner {
  private readonly state: ShardState
  private readonly queue: MessageQueue
  private readonly kept: TailedMessage[] = []
  /** For each of `kept`, as how many messages it counts. */
  private readonly weights: number[] = []
  private next = 0
  private timer = -1
  private copiesLeft = 0
  private secondEndsAt = 0

  constructor(state: ShardState, queue: MessageQueue) {
    this.state = state
    this.queue = queue
  }

  read(from: number): CommandAnswer<'tailQueue'> {
    const { clock, timers } = this.state
    if (this.timer >= 0) timers.cancel(this.timer)
    this.timer = timers.add(clock.now + idleTimeoutMs, this, 0)
    return { items: this.kept.filter(({ sequence }) => sequence >= from), next: this.next }
  }

  arrived(words: Int32Array, e: number): void {
    const { arena, clock } = this.state
    const sequence = this.next++
    if (clock.now >= this.secondEndsAt) {
      this.secondEndsAt = clock.now + 1000
      this.copiesLeft = copiesPerSecond
    }
    if (this.copiesLeft <= 0) return
    const weight = 1 + Math.floor((words[e + 4] as number) / propertyBytesPerCopy)
    this.copiesLeft -= weight
    this.weights.push(weight)
    while (this.kept.length > 0 && this.weights.reduce((sum, each) => sum + each) > keptMax) {
      this.kept.shift()
      this.weights.shift()
    }
    this.kept.push({
      ...readContent(arena, words, e, bodyBytesMax),
      sequence,
      arrivedAt: clock.wall,
    })
  }

  onTimer(): number {
    this.queue.arrivals = undefined
    return 1
  }
}
