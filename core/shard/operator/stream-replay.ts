// Replay: a job that copies a range of a stream to a queue or an exchange. The messages come by a cursor, as they do
// for a consumer, and only a bounded number of them is read ahead or on the way.
//
// The order matters, so the job does not go on past a message that a queue refuses. It ends there, and `next` tells
// where another one can begin.

import type { JobProgress } from '../../../shared/bus/job-progress.ts'
import { NodeWord } from '../../../shared/bus/link.ts'
import { EntryFlag, entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import { decodeHeaders } from '../../../shared/message/properties.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { CursorOwner, StreamCursor } from '../../model/log/stream-log.ts'
import { publishFlagsOf } from '../../model/message/publish-flags.ts'
import type { StreamQueue } from '../../model/stream/stream-queue.ts'
import { CountedAnswers } from '../dispatch/counted-answers.ts'
import { needsParts } from '../dispatch/destinations.ts'
import { stepsPerCopy, stepsPerTurn } from '../dispatch/fan-out-scheduler.ts'
import type { SplittingDispatcher } from '../dispatch/splitting-dispatcher.ts'
import type { ShardState } from '../state/shard-state.ts'
import { Job, reasonOf } from './job.ts'
import { MessageSearch } from './message-search.ts'
import { PageBudget } from './page-budget.ts'
import type { ReplayRoute, ReplayRoutes } from './replay-routes.ts'

export interface ReplayOptions {
  readonly routes: ReplayRoutes
  /** The first offset, and the one behind the last. */
  readonly from: number
  readonly end: number
  readonly search: string | undefined
  readonly filter: readonly string[] | undefined
  readonly rate: number | undefined
}

/** The most messages that are looked at in one turn of the shard. */
const messagesPerTurn = 512
/** To search a message costs about as much as so many steps of routing. */
const stepsPerSearch = 512
/** The reader of the stream limits the bytes of these (core/store/streams/stream-readers.ts). */
const readAhead = 2048
/** So many messages, and about so many bytes, may wait for the disk or for another shard. */
const underWayMax = 16_384
const bytesUnderWayMax: number = 16 * 1024 * 1024
/** The stream had the message on disk, whatever its delivery mode, so a durable queue keeps it there too. */
const replayFlags: number = EntryFlag.persistent | EntryFlag.moved | EntryFlag.staysIfRefused

export class StreamReplay extends Job implements CursorOwner {
  private readonly dispatcher: SplittingDispatcher
  private readonly stream: StreamQueue
  private readonly record: QueueRecord
  private readonly routes: ReplayRoutes
  private readonly endOffset: number
  private readonly search: MessageSearch | undefined
  private readonly filter: ReadonlySet<string> | undefined
  private readonly cursor: StreamCursor
  private readonly words = new Int32Array(entryWords + extentsMax * extentWords)
  /** Messages that were read and wait for their turn. */
  private readonly ahead: { readonly row: number; readonly offset: number }[] = []
  /** What has left `ahead` since the cursor was last allowed to read more. */
  private taken = { count: 0, bytes: 0 }
  /** The offset behind all that was read. */
  private readTo: number
  /** The offset behind all that was sent or left out. */
  private sentTo: number
  /** The offsets of the messages that were sent and are not safe, in their order. Those of refused ones stay. */
  private readonly unsafe: Set<number> = new Set()
  private bytesUnderWay = 0
  /** The last message may yet be refused, so the next must not follow it before its answer. */
  private awaitsAnswer = false
  /** What routes and copies may still cost in this turn. */
  private stepsLeft = 0

  constructor(
    state: ShardState,
    dispatcher: SplittingDispatcher,
    stream: StreamQueue,
    record: QueueRecord,
    { end, filter, from, rate, routes, search }: ReplayOptions,
  ) {
    super(state, rate)
    this.dispatcher = dispatcher
    this.stream = stream
    this.record = record
    this.routes = routes
    this.endOffset = end
    this.search = search === undefined ? undefined : new MessageSearch(state, search)
    this.filter = filter && new Set(filter)
    this.readTo = from
    this.sentTo = from
    // If the cursor passed over chunks by their filter values, that could not be told from messages that are gone.
    const all = { filter: undefined, matchUnfiltered: false }
    this.cursor = stream.log.openCursor({ from: { kind: 'offset', value: from }, ...all }, this)
    this.cursor.allow(readAhead, 0)
  }

  onEntry(offset: number, words: Int32Array, e: number, flags: number): void {
    if (offset < this.endOffset)
      this.ahead.push({ row: this.state.messages.add(words, e, flags), offset })
    this.onCaughtUp(offset + 1)
  }

  onCaughtUp(offset: number): void {
    this.readTo = Math.min(offset, this.endOffset)
    if (this.readTo === this.endOffset) this.cursor.close()
  }

  onPermitWanted(): void {
    this.cursor.permit()
  }

  override turn(): boolean {
    if (this.ahead.length === 0) this.passGap(this.readTo)
    if (this.sentTo >= this.endOffset) this.end()
    else if (this.routes.isDeleted) this.end('destination_deleted')
    else if (Atomics.load(this.state.nodeWords, NodeWord.alarms) !== 0) this.end('alarm')
    return this.takeSome()
  }

  protected override place(): Pick<JobProgress, 'action' | 'left' | 'next'> {
    const [next = this.sentTo] = this.unsafe
    return { action: 'replay', left: this.endOffset - next, next }
  }

  protected override onEnd(): void {
    if (this.stream.deleted) this.endedBecause = 'stream_deleted'
    this.cursor.close()
    for (const { row } of this.ahead.splice(0)) this.state.messages.release(row)
    // A node that stops may not wait for the last answers.
    if (this.underWay === 0 || this.endedBecause === 'shutdown') this.report()
  }

  /** Sends or leaves out the messages that were read, as far as a turn should. Returns whether there were any. */
  private takeSome(): boolean {
    const { ahead, state, words } = this
    if (ahead.length === 0) return false
    const budget = new PageBudget()
    this.stepsLeft = stepsPerTurn
    let count = 0
    for (const { offset, row } of ahead) {
      if (count === messagesPerTurn || budget.isSpent || !this.mayGoOn()) break
      this.passGap(offset)
      state.messages.writeEntry(row, words, 0)
      const size = sizeOf(words)
      if (this.isWanted(row, budget) && !this.take(row, offset, size)) break
      state.messages.release(row)
      this.sentTo = offset + 1
      count++
      this.taken.bytes += size
    }
    ahead.splice(0, count)
    this.taken.count += count
    if (ahead.length < messagesPerTurn) this.readOn()
    return count > 0
  }

  /** This wakes the thread of the reader, which is too costly for every turn. */
  private readOn(): void {
    const { bytes, count } = this.taken
    if (count === 0 || this.readTo === this.endOffset) return
    this.cursor.allow(count, bytes)
    this.taken = { count: 0, bytes: 0 }
  }

  private mayGoOn(): boolean {
    if (this.stepsLeft <= 0 || this.allowance < 1) return false
    if (this.awaitsAnswer) return this.underWay === 0
    return this.underWay < underWayMax && this.bytesUnderWay < bytesUnderWayMax
  }

  /** Counts the messages before `offset` that the cursor did not give. */
  private passGap(offset: number): void {
    if (offset <= this.sentTo) return
    this.skip(this.sentTo < this.stream.first ? 'retention' : 'unreadable', offset - this.sentTo)
    this.sentTo = offset
  }

  private isWanted(row: number, budget: PageBudget): boolean {
    const { filter, search, words } = this
    if (search === undefined) budget.charge(words[4] as number, words[5] as number)
    else this.stepsLeft -= stepsPerSearch
    if (search?.matchesEntry(words, 0, budget) === false) return false
    if (filter === undefined) return true
    const { arena, messages } = this.state
    const bytes = arena.slab(words[0] as number)
    const headers = decodeHeaders(bytes, messages.propsAt(row), words[4] as number)
    const value = textOf(fieldOf(headers, 'x-stream-filter-value'))
    return value !== undefined && filter.has(value)
  }

  /** Returns false if the message has to wait for room. */
  private take(row: number, offset: number, size: number): boolean {
    const { dispatcher, routes, words } = this
    const { copier, messages } = this.state
    const route = routes.find(row)
    this.stepsLeft -= routes.steps
    if (typeof route === 'string') {
      this.skip(route)
      return true
    }
    const flags = publishFlagsOf(messages, row) | replayFlags
    // Under a new head, the message may need one extent more.
    if (!dispatcher.hasRoom(route.to, words, flags, 1)) return false
    const { head } = routes
    if (head !== undefined && !copier.copyUnder(words, 0, head)) return false
    this.send(route, head === undefined ? words : copier.words, flags, offset, size)
    if (head !== undefined) copier.close()
    return true
  }

  private send(
    { copies, mayRefuseLate, to }: ReplayRoute,
    words: Int32Array,
    flags: number,
    offset: number,
    size: number,
  ): void {
    this.stepsLeft -= copies * stepsPerCopy
    this.allowance--
    this.underWay++
    this.bytesUnderWay += size
    this.unsafe.add(offset)
    this.awaitsAnswer = mayRefuseLate || needsParts(to)
    const receipt = new CountedAnswers(({ refused }) => this.onAnswered(offset, size, refused))
    receipt.awaitsCommit = true
    this.dispatcher.send(to, words, flags, -1, receipt)
    if (receipt.refused) this.awaitsAnswer = true
  }

  private onAnswered(offset: number, size: number, isRefused: boolean): void {
    this.bytesUnderWay -= size
    if (isRefused) {
      // The job may have ended already, since it had sent its last message.
      this.endedBecause ??= this.routes.isDeleted ? 'destination_deleted' : 'refused'
      this.end()
    } else {
      this.moved++
      this.unsafe.delete(offset)
    }
    if (--this.underWay === 0 && this.hasEnded) this.report()
  }

  /** The log still tells where to go on when the job is forgotten, after a restart for one. */
  private report(): void {
    const { endedBecause: code, endOffset, moved, record } = this
    const { left, next } = this.place()
    const how = code === undefined ? 'was stopped' : `has ended, since ${reasonOf(code).text}`
    const text = `stream '${record.name}': its replay ${left === 0 ? 'is done' : how}`
    const facts = { vhost: record.vhost.name, moved, next, to: endOffset - 1 }
    this.state.report(code === undefined ? 'info' : 'warn', text, facts)
  }
}

function sizeOf(words: Int32Array): number {
  return (words[2] as number) + (words[3] as number) + (words[4] as number) + (words[5] as number)
}
