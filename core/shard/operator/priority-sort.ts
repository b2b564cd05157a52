// Sorts the waiting messages of a queue that has got more priorities or another type. Each message that is in a
// level below its priority moves to the end of the right one, in one atomic step of the log. The others stay.
//
// Messages of one priority keep their order: levels are gone through in the order of delivery, messages only move
// up, and until all is sorted, new ones go behind all others (PriorityLevels.levelOfNew). The declaration of the
// queue says that it is unsorted, so after a restart or a takeover the work begins again.
//
// A queue that has become a quorum queue may have messages that were not persistent. The log takes only positions
// that rise, so these get there by moving one level up, together with those before them. So do all of the
// classic priority whose level a quorum queue needs for delayed messages.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { levelOf, levelSpan, scheduledLevel } from '../../model/log/log.ts'
import { publishFlagsOf } from '../../model/message/publish-flags.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import { promote } from '../../model/queue/promotion.ts'
import { quorumLevelAbove } from '../../model/queue/quorum-levels.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import type { Span } from '../state/queue-marks.ts'
import type { ShardState } from '../state/shard-state.ts'
import { MessageWalk } from './message-walk.ts'

/** So many messages are looked at in one step, beside as many as have come since the last. Then other work has its turn. */
const stepMax = 500
/** The same for those that move, which takes longer. */
const movesMax = 100
/** The most messages that one scan of the disk looks for. */
const readAhead = 65_536
/** A step that has to wait for the disk or for a takeover is tried again after so many milliseconds. */
const waitMs = 2

export class PrioritySorts {
  /** What the registry is to be told. */
  readonly finished: { readonly queueId: number; readonly revision: number }[] = []
  private readonly state: ShardState
  private readonly running: Map<number, PrioritySort> = new Map()
  private isRecovered = false

  constructor(state: ShardState) {
    this.state = state
  }

  /** A queue of this shard was declared or altered. */
  follow({ id: queueId, settings: { alteration } }: QueueRecord): void {
    if (alteration?.isUnsorted !== true) return
    const { state, running } = this
    const queue = state.queues.get(queueId)
    if (!(queue instanceof MessageQueue)) return
    running.get(queueId)?.cancel()
    const sort = new PrioritySort(state, queue, () => {
      running.delete(queueId)
      state.commitWaits.add(() => this.finished.push({ queueId, revision: alteration.revision }))
    })
    running.set(queueId, sort)
    if (this.isRecovered) sort.begin()
  }

  /** The queues have their messages back. */
  onRecovered(): void {
    this.isRecovered = true
    for (const sort of this.running.values()) sort.begin()
  }
}

class PrioritySort implements TimerOwner {
  private readonly state: ShardState
  private readonly queue: MessageQueue
  private readonly onEnd: () => void
  /** By level: the messages below this position are sorted. */
  private readonly sortedTo: Map<number, number> = new Map()
  /** By level: the position of the last message that has to move, if only by one level. */
  private readonly lastToLift: Map<number, number> = new Map()
  /** Undefined between two passes. Messages that come during one are left to the next. */
  private pass: { readonly walk: MessageWalk; readonly spans: readonly Span[] } | undefined
  private timer = -1
  private published: number
  private movesLeft = 0

  constructor(state: ShardState, queue: MessageQueue, onEnd: () => void) {
    this.state = state
    this.queue = queue
    this.onEnd = onEnd
    this.pass = undefined
    this.published = queue.counts.published
    queue.messages.levels.isUnsorted = true
  }

  begin(): void {
    const { clock, messages: table, timers } = this.state
    const { messages, settings } = this.queue
    this.queue.putBackGroups()
    const note = (row: number, position: number): void => {
      if (((table.flags[row] as number) & EntryFlag.persistent) !== 0) return
      const level = levelOf(position)
      if (position > (this.lastToLift.get(level) ?? -1)) this.lastToLift.set(level, position)
    }
    if (settings.type === 'quorum') messages.ready.each(0, messages.ready.size(), note)
    if (messages.levels.hasQuorumLevels)
      this.lastToLift.set(scheduledLevel, Number.POSITIVE_INFINITY)
    this.timer = timers.add(clock.now, this, 0)
  }

  cancel(): void {
    if (this.timer >= 0) this.state.timers.cancel(this.timer)
    this.endPass()
  }

  /** Implements TimerOwner. */
  onTimer(): number {
    const { clock, timers } = this.state
    this.timer = -1
    // After a takeover, consumers name the messages that they hold by their positions.
    const outcome = this.queue.deleted ? 'done' : this.state.areConsumersAway ? 'wait' : this.step()
    if (outcome === 'done') {
      this.endPass()
      this.queue.messages.levels.isUnsorted = false
      this.onEnd()
    } else this.timer = timers.add(clock.now + (outcome === 'wait' ? waitMs : 0), this, 0)
    return outcome === 'more' ? stepMax : 1
  }

  private step(): 'done' | 'more' | 'wait' {
    const { queue } = this
    queue.putBackGroups()
    const isNewPass = this.pass === undefined
    this.pass ??= this.newPass()
    const { spans, walk } = this.pass
    const arrivals = queue.counts.published - this.published
    this.movesLeft = movesMax + arrivals
    this.published = queue.counts.published
    let isLogFull = false
    const isRead = walk.advance(stepMax + arrivals, (row, position, isStored) => {
      isLogFull = !this.sort(row, position, isStored)
      if (!isLogFull) this.sortedTo.set(levelOf(position), position + 1)
      return !isLogFull && this.movesLeft > 0
    })
    if (isLogFull) this.endPass()
    if (isLogFull || !isRead) return 'wait'
    if (!walk.isAtEnd()) return 'more'
    for (const { from, to } of spans) this.sortedTo.set(levelOf(from), to)
    this.endPass()
    return isNewPass ? 'done' : 'more'
  }

  private newPass(): NonNullable<PrioritySort['pass']> {
    const { levels } = this.queue.messages
    const spans = levels.lists().flatMap((list) => {
      const to = list.endPosition()
      const level = levelOf(to)
      // Nothing can move up from the highest priority, so it is not read.
      if (levels.rankOf(level) >= levels.highestRank() && !this.lastToLift.has(level)) return []
      return { from: this.sortedTo.get(level) ?? level * levelSpan, to }
    })
    return { spans, walk: new MessageWalk(this.state, this.queue, { spans, from: 0, readAhead }) }
  }

  private endPass(): void {
    this.pass?.walk.stopReading()
    this.pass = undefined
  }

  /** False if the message has to move, and the log has no room for that now. */
  private sort(row: number, position: number, isStored: boolean): boolean {
    const { messages } = this.queue
    const { levels } = messages
    const level = levelOf(position)
    let target = levels.levelOfPriority(publishFlagsOf(this.state.messages, row))
    if (levels.rankOf(target) <= levels.rankOf(level))
      target = position > (this.lastToLift.get(level) ?? -1) ? level : quorumLevelAbove(level)
    if (target === level) return true
    if (!messages.canMove(row)) return false
    this.movesLeft--
    promote(messages, this.state.messages, { row, position, isStored }, target)
    return true
  }
}
