// Goes through the waiting messages of a queue in the order of delivery: the highest priority first, and within
// a priority by position. Messages that are on disk only are read in pieces, and stay there.

import { levelOf, levelSpan } from '../../model/log/log.ts'
import type { WaitingMessage } from '../../model/queue/browse.ts'
import { DiskScan } from '../../model/queue/disk-scan.ts'
import type { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Span } from '../state/queue-marks.ts'
import type { ShardState } from '../state/shard-state.ts'
import type { MessageSelection, StoredMessage } from './message-selection.ts'
import { allMessages, messagesAt } from './message-selection.ts'

export interface WalkOptions {
  /** The highest priority first. */
  readonly spans: readonly Span[]
  /** Only the messages at these positions; undefined for all. */
  readonly positions?: readonly number[] | undefined
  /** 0 for the beginning, or a position, such as `place` of an earlier walk. */
  readonly from: number
  /** The most messages that one scan of the disk looks for. */
  readonly readAhead: number
  /** Is called when `advance` can go on, after it had to wait for the disk. */
  readonly onRead?: () => void
}

/**
 * Gets a message, and returns whether it wants the next. The row of one that `isStored` is released
 * afterwards.
 */
export type Visitor = (row: number, position: number, isStored: boolean) => boolean

/** 0 stands for the beginning of a queue, so position 0 of one with priorities is told by the place before it. */
const beforeLowestLevel: number = 2 * levelSpan - 1

export class MessageWalk {
  private readonly state: ShardState
  private readonly queue: MessageQueue
  private readonly options: WalkOptions
  private readonly selection: MessageSelection
  /** What is left of the span that the walk is in. */
  private rest: Span
  /** The spans after it, the next one last. */
  private readonly later: Span[]
  private scan: DiskScan | undefined
  private scanState: 'reading' | 'paused' | 'exhausted' = 'paused'
  private isWaiting = false
  /** The messages that the scan has read. Those from index `readAt` on were not visited yet. */
  private read: WaitingMessage[] = []
  private readAt = 0

  constructor(state: ShardState, queue: MessageQueue, options: WalkOptions) {
    const { from, positions, spans } = options
    this.state = state
    this.queue = queue
    this.options = options
    this.selection = positions === undefined ? allMessages(queue) : messagesAt(queue, positions)
    const { levels } = queue.messages
    this.later = spans
      .filter((span) => from === 0 || levels.rankAt(span.to) <= levels.rankAt(from))
      .reverse()
    const first = this.later.pop() ?? { from, to: from }
    const isInFirst = levelOf(first.to) === levelOf(from)
    this.rest = { from: isInFirst ? Math.max(first.from, from) : first.from, to: first.to }
  }

  /** What to give as `from`, for another walk to go on where this one is. */
  get place(): number {
    const { from } = this.rest
    return from === 0 && this.options.spans.length > 1 ? beforeLowestLevel : from
  }

  /** Visits at most `most` messages. Returns false if it has to wait for the disk. */
  advance(most: number, visit: Visitor): boolean {
    let left = most
    const counted: Visitor = (row, position, isStored) => {
      left = visit(row, position, isStored) ? left - 1 : 0
      return left > 0
    }
    this.isWaiting = false
    while (left > 0 && !this.queue.deleted) {
      const stored = this.scan === undefined ? this.selection.firstStored(this.rest) : undefined
      if (!this.visitAtHand(left, stored, counted)) break
      if (stored !== undefined) this.startScan(stored)
      else if (this.scan === undefined) {
        if (!this.leaveSpan()) break
      } else if (this.scanState === 'reading') {
        this.isWaiting = true
        return false
      } else this.readOn(this.scan)
    }
    return true
  }

  /** Whether no further message waits. If one does and no scan is under way, `place` becomes its position. */
  isAtEnd(): boolean {
    if (this.scan !== undefined) return false
    do {
      const [inMemory] = this.selection.browse(this.rest, 1)
      const stored = this.selection.firstStored(this.rest)
      const next = Math.min(inMemory?.position ?? this.rest.to, stored?.position ?? this.rest.to)
      if (next < this.rest.to) {
        this.moveTo(next)
        return false
      }
    } while (this.leaveSpan())
    return true
  }

  /** Releases what was read and not visited. A walk that is not at its end has to call this. */
  stopReading(): void {
    for (const { row } of this.read.slice(this.readAt)) this.state.messages.release(row)
    this.read = []
    this.readAt = 0
    this.scan = undefined
  }

  /**
   * Visits the messages in memory and those that were read, up to the next one that has yet to be read. They can
   * lie among each other, since only persistent ones leave memory. Returns false if the visitor has had enough.
   */
  private visitAtHand(most: number, stored: StoredMessage | undefined, visit: Visitor): boolean {
    const inMemory = this.selection.browse(this.rest, most)
    let unread = stored?.position ?? this.rest.to
    if (this.scan !== undefined) unread = this.scanState === 'exhausted' ? this.scan.to : 0
    for (let i = 0; ;) {
      const [kept, read] = [inMemory[i], this.read[this.readAt]]
      if (kept !== undefined && kept.position < (read?.position ?? unread)) {
        i++
        this.moveTo(kept.position + 1)
        if (!visit(kept.row, kept.position, false)) return false
        continue
      }
      if (read === undefined) return true
      // The queue may have read it back meanwhile.
      if (kept?.position === read.position) i++
      this.readAt++
      this.moveTo(read.position + 1)
      const goesOn = visit(read.row, read.position, true)
      this.state.messages.release(read.row)
      if (!goesOn) return false
    }
  }

  private moveTo(position: number): void {
    if (position > this.rest.from) this.rest = { from: position, to: this.rest.to }
  }

  /** False if it was the last. */
  private leaveSpan(): boolean {
    const next = this.later.pop()
    if (next !== undefined) this.rest = next
    return next !== undefined
  }

  private startScan(first: StoredMessage): void {
    const { queue, selection, state } = this
    const { to } = this.rest
    const source = {
      get deleted() {
        return queue.deleted
      },
      get annotations() {
        return queue.messages.annotations
      },
      nextStored: (from: number) => selection.firstStored({ from, to }),
    }
    const onMessage = (row: number, position: number): void => {
      if (this.scan === scan) this.read.push({ row, position })
      else state.messages.release(row)
    }
    const onEnd = (exhausted: boolean): void => {
      if (this.scan !== scan) return
      this.scanState = exhausted ? 'exhausted' : 'paused'
      if (!exhausted && this.read.length === 0) this.readOn(scan)
      else if (this.isWaiting) this.options.onRead?.()
    }
    const scan = new DiskScan(source, state.log, first, this.options.readAhead, onMessage, onEnd)
    this.scan = scan
    this.scanState = 'paused'
    this.readOn(scan)
  }

  /** All that the scan has read was visited. */
  private readOn(scan: DiskScan): void {
    this.read = []
    this.readAt = 0
    if (this.scanState === 'exhausted') {
      this.scan = undefined
      this.moveTo(scan.to)
    } else {
      // `read` may call `onEnd` before it returns.
      this.scanState = 'reading'
      scan.read()
    }
  }
}
