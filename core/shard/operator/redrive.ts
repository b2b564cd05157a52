// Redrive: moves the messages of a dead-letter queue back to where they died last, or those of any
// queue to another one. A job takes messages from the front of the queue, at a limited rate. It
// skips those that cannot go to their target. A message stays in the queue until its target has it
// (see dispatch/dead-letters.ts). A job can also delete messages instead of moving them.

import type { JobProgress } from '../../../shared/bus/job-progress.ts'
import { fitsShortstr } from '../../../shared/bytes/utf8.ts'
import { decodeHeaders } from '../../../shared/message/properties.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { DeathTarget } from '../../model/message/death-entry.ts'
import type { MessageQueue } from '../../model/queue/message-queue.ts'
import type { DeadLetters } from '../dispatch/dead-letters.ts'
import type { Failure } from '../dispatch/open-death.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { ReasonCode } from './job.ts'
import { Job } from './job.ts'
import { MessageSearch, searchedPerStep } from './message-search.ts'
import type { WalkOptions } from './message-walk.ts'
import { MessageWalk } from './message-walk.ts'
import { PageBudget } from './page-budget.ts'

export interface RedriveOptions extends Pick<WalkOptions, 'spans' | 'positions' | 'from'> {
  /**
   * `queue`: to the queue in which the message died. `exchange`: to the exchange through which it
   * came there, with the same routing key. An object names one queue for all messages. `nowhere`:
   * they are deleted.
   */
  readonly to: 'queue' | 'exchange' | 'nowhere' | { readonly queue: string }
  /** Messages for other exchanges are skipped; undefined for no limit. */
  readonly exchangeIds?: ReadonlySet<number> | undefined
  /** Only the messages that have this text; undefined for all. */
  readonly search: string | undefined
  /** Messages per second; undefined for no limit. */
  readonly rate: number | undefined
  /** How many messages to move or skip. */
  readonly count: number
  /** Whether the messages keep their headers about earlier deaths, such as `x-death`. */
  readonly keepDeaths: boolean
}

/** The most messages that are moved in one tick, and the most that are on their way. */
const movesPerTick = 512
/** The most messages that one scan of the disk looks for. */
const storedPerScan = 65_536

export class Redrive extends Job {
  private readonly deadLetters: DeadLetters
  private readonly queue: MessageQueue
  private readonly record: QueueRecord
  private readonly options: RedriveOptions
  private readonly walk: MessageWalk
  private readonly search: MessageSearch | undefined
  private left: number

  constructor(
    state: ShardState,
    deadLetters: DeadLetters,
    queue: MessageQueue,
    record: QueueRecord,
    options: RedriveOptions,
  ) {
    super(state, options.rate)
    this.deadLetters = deadLetters
    this.queue = queue
    this.record = record
    this.options = options
    const { count, search } = options
    const readAhead = search === undefined ? Math.min(count, storedPerScan) : storedPerScan
    this.walk = new MessageWalk(state, queue, { ...options, readAhead })
    this.search = search === undefined ? undefined : new MessageSearch(state, search)
    this.left = count
  }

  protected override place(): Pick<JobProgress, 'action' | 'left' | 'next'> {
    return { action: actionOf(this.options), left: this.left, next: this.walk.place }
  }

  protected override onEnd(): void {
    this.walk.stopReading()
  }

  protected override tick(): number {
    const { left } = this
    const lookedAt = this.isThrough() ? 0 : this.step()
    if (this.left < left && this.options.to === 'nowhere') {
      // The job counts as running as long as a crash could bring the messages back.
      this.underWay++
      this.state.commitWaits.addForRemoval(() => this.underWay--)
    }
    if (this.isThrough() || this.walk.isAtEnd()) this.end()
    return lookedAt
  }

  private isThrough(): boolean {
    return this.left <= 0 || this.queue.deleted
  }

  /** Returns how many messages it has looked at. */
  private step(): number {
    const most = Math.min(Math.floor(this.allowance), movesPerTick - this.underWay, this.left)
    if (most <= 0) return 0
    const { search, walk } = this
    const budget = new PageBudget()
    const leftAfter = this.left - most
    let lookedAt = 0
    walk.advance(search === undefined ? most : searchedPerStep, (row, position, isStored) => {
      lookedAt++
      if (search?.matches(row, budget) !== false) this.take(row, position, isStored)
      return this.left > leftAfter && !budget.isSpent
    })
    return lookedAt
  }

  private take(row: number, position: number, isStored: boolean): void {
    const { messages } = this.queue
    const target = this.targetOf(row)
    let taken = row
    if (target !== undefined && isStored) {
      this.state.messages.hold(row)
      taken = messages.takeStored(row, position)
    } else if (target !== undefined && !messages.takeAt(position)) taken = -1
    // A message that a consumer got meanwhile is neither moved nor skipped.
    if (taken < 0) return
    this.left--
    this.allowance--
    if (target === undefined) this.skip('no_destination')
    else this.move(taken, position, target)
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
    const at = messages.propsAt(row)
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

function actionOf({ to }: RedriveOptions): NonNullable<JobProgress['action']> {
  if (to === 'nowhere') return 'delete'
  return typeof to === 'object' ? 'move' : 'redrive'
}

function skipReasonOf(failure: Failure): ReasonCode {
  return failure === 'refused' || failure === 'alarm' ? failure : 'unroutable'
}
