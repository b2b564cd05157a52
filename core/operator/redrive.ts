// Redrive: moves the messages of a dead-letter queue back to where they died last, or those of any
// queue to another one. A job takes messages from the front of the queue, at a limited rate. It
// skips those that cannot go to their target. A message stays in the queue until its target has it
// (see dispatch/dead-letters.ts). Messages that are on disk only are read in pieces, and those that
// are skipped stay on disk. A job can also delete messages instead of moving them.

import type { RedriveProgress, SkippedMessages } from '../../shared/bus/commands.ts'
import { fitsShortstr } from '../../shared/bytes/utf8.ts'
import { decodeHeaders } from '../../shared/message/properties.ts'
import { fieldOf, textOf } from '../../shared/message/value.ts'
import type { QueueRecord } from '../../shared/topology/records.ts'
import type { DeadLetters } from '../dispatch/dead-letters.ts'
import type { Failure } from '../dispatch/open-death.ts'
import type { QueueLog } from '../log/log.ts'
import type { DeathTarget } from '../message/death-entry.ts'
import { DiskScan } from '../queue/disk-scan.ts'
import type { MessageQueue } from '../queue/message-queue.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { TimerOwner } from '../time/timer-wheel.ts'
import type { MessageSelection } from './message-selection.ts'
import { allMessages, messagesAt } from './message-selection.ts'

export interface RedriveOptions {
  /**
   * `queue`: to the queue in which the message died. `exchange`: to the exchange through which it
   * came there, with the same routing key. An object names one queue for all messages. `nowhere`:
   * they are deleted.
   */
  readonly to: 'queue' | 'exchange' | 'nowhere' | { readonly queue: string }
  /** Messages for other exchanges are skipped; undefined for no limit. */
  readonly exchangeIds?: ReadonlySet<number> | undefined
  /** Positions of the messages to look at; undefined for all messages. */
  readonly positions?: readonly number[] | undefined
  /** Messages per second; undefined for no limit. */
  readonly rate: number | undefined
  /** How many messages to look at. It is never more than there are now, since permissions are checked only once. */
  readonly count: number | undefined
  /** Whether the messages keep their headers about earlier deaths, such as `x-death`. */
  readonly keepDeaths: boolean
  /** The position to begin at, such as `next` of a redrive that was stopped. */
  readonly from: number
}

/** A job moves messages at this interval. */
const tickMs = 20
/** The most messages that are moved in one interval, and the most that are on their way. */
const movesPerTick = 512
/** The most messages that one scan of the disk looks for. */
const storedPerScan = 65_536

type SkipReason = SkippedMessages['code']

const skipTexts: Readonly<Record<SkipReason, string>> = {
  no_destination: 'they never died, or their place is gone or closed to this job',
  unroutable: 'no route to a queue was found for them',
  refused: 'a queue that they go to is full, or is being deleted',
  alarm: 'memory or disk run short',
}

/** The redrives of a shard. Only the last one of each queue is kept. */
export class Redrives {
  private readonly state: ShardState
  private readonly deadLetters: DeadLetters
  /** The last redrive of each queue, by queue id. */
  private readonly last: Map<number, Redrive>

  constructor(state: ShardState, deadLetters: DeadLetters) {
    this.state = state
    this.deadLetters = deadLetters
    this.last = new Map()
  }

  of({ id }: QueueRecord): Redrive | undefined {
    return this.last.get(id)
  }

  start(queue: MessageQueue, record: QueueRecord, options: RedriveOptions): Redrive {
    const redrive = new Redrive(this.state, this.deadLetters, queue, record, options)
    this.last.set(record.id, redrive)
    return redrive
  }

  /** Ends the redrive of a deleted queue. */
  forget({ id }: QueueRecord): void {
    this.last.get(id)?.cancel()
    this.last.delete(id)
  }
}

export class Redrive implements TimerOwner {
  private readonly state: ShardState
  private readonly deadLetters: DeadLetters
  private readonly queue: MessageQueue
  private readonly record: QueueRecord
  private readonly options: RedriveOptions
  private readonly selection: MessageSelection
  /** All messages below this position were looked at. */
  private cursor: number
  private left: number
  private moved: number
  private readonly skipped: Map<SkipReason, number> = new Map()
  private underWay: number
  /** How many messages the rate allows to move now. */
  private allowance: number
  private lastTick: number
  private timer: number
  /** The scan of messages that are on disk only; undefined if none is under way. */
  private scan: DiskScan | undefined
  private reading: boolean
  private exhausted: boolean
  /**
   * Rows and positions of the messages that the scan has read. Those from index `readAt` on were
   * not looked at yet.
   */
  private rows: number[]
  private positions: number[]
  private readAt: number

  constructor(
    state: ShardState,
    deadLetters: DeadLetters,
    queue: MessageQueue,
    record: QueueRecord,
    options: RedriveOptions,
  ) {
    this.state = state
    this.deadLetters = deadLetters
    this.queue = queue
    this.record = record
    this.options = options
    const { positions } = options
    this.selection = positions === undefined ? allMessages(queue) : messagesAt(queue, positions)
    this.cursor = options.from
    this.left = Math.min(options.count ?? Number.POSITIVE_INFINITY, queue.readyCount())
    this.moved = 0
    this.underWay = 0
    this.allowance = 0
    this.lastTick = state.clock.now
    this.scan = undefined
    this.reading = false
    this.exhausted = false
    this.rows = []
    this.positions = []
    this.readAt = 0
    this.timer = state.timers.add(state.clock.now, this, 0)
  }

  progress(): RedriveProgress {
    const { moved, left, cursor: next } = this
    const running = this.timer >= 0 || this.underWay > 0
    const reasons = [...this.skipped].map(([code, count]) => ({
      code,
      count,
      text: skipTexts[code],
    }))
    const skipped = reasons.reduce((sum, { count }) => sum + count, 0)
    return { running, moved, skipped, left, next, ...(skipped > 0 && { skippedBecause: reasons }) }
  }

  /** Stops the job. Messages that are on their way still arrive. */
  cancel(): void {
    if (this.timer >= 0) this.state.timers.cancel(this.timer)
    this.timer = -1
    this.stopReading()
  }

  /** Implements TimerOwner. */
  onTimer(): number {
    const { clock, timers } = this.state
    this.timer = -1
    const done = this.isOver() ? 0 : this.step()
    if (done > 0 && this.options.to === 'nowhere') {
      // The job counts as running as long as a crash could bring the messages back.
      this.underWay++
      this.state.commitWaits.addForRemoval(() => this.underWay--)
    }
    if (this.isOver() || this.isAtEnd()) this.stopReading()
    else this.timer = timers.add(clock.now + tickMs, this, 0)
    return 1 + done
  }

  private isOver(): boolean {
    return this.left <= 0 || this.queue.deleted
  }

  /** Whether no further message waits in the queue, in memory or on disk. */
  private isAtEnd(): boolean {
    if (this.scan !== undefined) return false
    const { cursor, selection } = this
    return selection.nextStored(cursor) === undefined && selection.browse(cursor, 1).length === 0
  }

  private step(): number {
    const { clock } = this.state
    const { rate } = this.options
    const passed = clock.now - this.lastTick
    this.lastTick = clock.now
    this.allowance =
      rate === undefined
        ? movesPerTick
        : Math.min(this.allowance + (rate * passed) / 1000, Math.max(1, rate))
    const most = Math.min(Math.floor(this.allowance), movesPerTick - this.underWay, this.left)
    if (most <= 0) return 0
    if (this.scan !== undefined) return this.stepStored(most)
    const stored = this.selection.nextStored(this.cursor)
    const end = stored?.position ?? Number.POSITIVE_INFINITY
    const found = this.selection.browse(this.cursor, most).filter(({ position }) => position < end)
    for (const { row, position } of found) {
      this.count(position)
      const target = this.targetOf(row)
      if (target === undefined || !this.queue.messages.takeAt(position)) this.skip('no_destination')
      else this.move(row, position, target)
    }
    if (stored !== undefined && found.length < most) this.startScan(stored)
    return found.length
  }

  /** Moves messages that the scan has read. After the last one, the next piece is read. */
  private stepStored(most: number): number {
    const end = Math.min(this.rows.length, this.readAt + most)
    const from = this.readAt
    while (this.readAt < end) {
      const row = this.rows[this.readAt] as number
      const position = this.positions[this.readAt] as number
      this.readAt++
      this.count(position)
      const target = this.targetOf(row)
      // A message that a consumer got meanwhile is neither moved nor skipped.
      const taken = target === undefined ? -1 : this.queue.messages.takeStored(row, position)
      if (target === undefined) {
        this.state.messages.release(row)
        this.skip('no_destination')
      } else if (taken >= 0) this.move(taken, position, target)
    }
    if (this.readAt === this.rows.length && !this.reading) this.readMore()
    return this.readAt - from
  }

  private startScan(stored: { readonly position: number; readonly log: QueueLog }): void {
    const onMessage = (row: number, position: number): void => {
      if (this.scan !== scan) return this.state.messages.release(row)
      this.rows.push(row)
      this.positions.push(position)
    }
    const onEnd = (exhausted: boolean): void => {
      if (this.scan !== scan) return
      this.reading = false
      this.exhausted = exhausted
      if (this.rows.length === 0) this.readMore()
    }
    const scan = new DiskScan(
      this.selection,
      this.state.log,
      stored,
      Math.min(this.left, storedPerScan),
      onMessage,
      onEnd,
    )
    this.scan = scan
    this.exhausted = false
    this.readMore()
  }

  private readMore(): void {
    const { scan } = this
    this.rows = []
    this.positions = []
    this.readAt = 0
    if (scan === undefined) return
    if (this.exhausted) {
      this.scan = undefined
      this.cursor = Math.max(this.cursor, scan.to)
    } else {
      // `read` may call `onEnd` before it returns.
      this.reading = true
      if (!scan.read()) this.reading = false
    }
  }

  private stopReading(): void {
    for (let i = this.readAt; i < this.rows.length; i++) {
      this.state.messages.release(this.rows[i] as number)
    }
    this.rows = []
    this.positions = []
    this.readAt = 0
    this.scan = undefined
  }

  /** Counts a message that was looked at. */
  private count(position: number): void {
    this.cursor = position + 1
    this.left--
    this.allowance--
  }

  private skip(reason: SkipReason): void {
    this.skipped.set(reason, (this.skipped.get(reason) ?? 0) + 1)
  }

  private move(row: number, position: number, target: DeathTarget | 'nowhere'): void {
    if (target === 'nowhere') {
      this.queue.messages.completeMove(row, position)
      this.moved++
      return
    }
    this.underWay++
    this.deadLetters.redirect(this.queue.messages, this.record, row, position, {
      target,
      keepDeaths: this.options.keepDeaths,
      onEnd: (failure) => {
        this.underWay--
        if (failure === undefined) this.moved++
        else this.skip(skipReasonOf(failure))
      },
    })
  }

  /**
   * The target of a message, usually the place where it died last. Undefined if it did not die, or
   * if that place no longer exists or is closed to this job.
   */
  private targetOf(row: number): DeathTarget | 'nowhere' | undefined {
    const { to, exchangeIds } = this.options
    if (to === 'nowhere') return to
    if (typeof to === 'object') return { exchange: '', routingKey: to.queue }
    const { messages, arena } = this.state
    const at =
      (messages.at[row] as number) +
      (messages.exchangeAndKeySize[row] as number) +
      (messages.extraSize[row] as number)
    const bytes = arena.slab(messages.slab[row] as number)
    const headers = decodeHeaders(bytes, at, messages.propsSize[row] as number)
    const deaths = fieldOf(headers, 'x-death')
    const last = deaths?.type === 'A' ? deaths.value[0] : undefined
    if (last?.type !== 'F') return undefined
    const { exchanges, queues } = this.record.vhost
    if (to === 'queue') {
      const queue = textOf(fieldOf(last.value, 'queue'))
      if (queue === undefined || !queues.has(queue) || !fitsShortstr(queue)) return undefined
      return { exchange: '', routingKey: queue }
    }
    const exchange = textOf(fieldOf(last.value, 'exchange'))
    const keys = fieldOf(last.value, 'routing-keys')
    const routingKey = keys?.type === 'A' ? textOf(keys.value[0]) : undefined
    if (exchange === undefined || routingKey === undefined) return undefined
    // A client may have written the header, with any exchange, or with a key that no message can have.
    const found = exchanges.get(exchange)
    if (found === undefined || found.internal || exchangeIds?.has(found.id) === false)
      return undefined
    return fitsShortstr(routingKey) ? { exchange, routingKey } : undefined
  }
}

function skipReasonOf(failure: Failure): SkipReason {
  return failure === 'refused' || failure === 'alarm' ? failure : 'unroutable'
}
