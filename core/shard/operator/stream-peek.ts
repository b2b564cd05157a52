// Shows an operator the messages of a stream. They come by a cursor, as they do for a consumer, so the shard waits
// for no file, and batches are unpacked. One request looks at a bounded number of them, and tells where to go on.

import type { CommandAnswer, CommandOf } from '../../../shared/bus/commands.ts'
import type { StreamMessage } from '../../../shared/bus/stream-commands.ts'
import type { OffsetSpec } from '../../../shared/stream/log-cursor.ts'
import type { CursorOwner, StreamCursor } from '../../model/log/stream-log.ts'
import { readContent } from '../../model/message/entry-content.ts'
import type { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { TimerOwner } from '../../model/time/timer-wheel.ts'
import type { ShardState } from '../state/shard-state.ts'
import { MessageSearch, searchedPerStep } from './message-search.ts'
import { PageBudget } from './page-budget.ts'

const countPreset = 50
const countMax = 1000
const bodyBytesPreset = 1024
const bodyBytesMax: number = 64 * 1024
const readBytesPerStep: number = 16 * 1024 * 1024
/** So many messages are on their way at most, which bounds what a turn of the shard has to search. */
const readAhead = 256
/** A cursor waits for ever if its files are gone or memory is short. */
const patienceMs = 10_000

type Done = (answer: CommandAnswer<'peekStream'>) => void

export function peekStream(
  state: ShardState,
  stream: StreamQueue,
  command: CommandOf<'peekStream'>,
  done: Done,
): void {
  const { first } = stream
  const end = stream.end.next
  const { count, from = 0, last = end, since } = command
  const start = Math.min(end, Math.max(first, from, end - last))
  if (start === end || count === 0) return done({ first, end, items: [], looked: 0, next: start })
  // Those who go on with `next` may well repeat the time.
  const isByTime = since !== undefined && command.from === undefined
  const spec = { kind: isByTime ? 'timestamp' : 'offset', value: isByTime ? since : start } as const
  new StreamPeek(state, stream, command, spec, done).askForMore()
}

class StreamPeek implements CursorOwner, TimerOwner {
  private readonly state: ShardState
  private readonly stream: StreamQueue
  private readonly done: Done
  private readonly count: number
  private readonly bodyBytes: number
  private readonly search: MessageSearch | undefined
  /** What comes later is left to the next request. */
  private readonly end: number
  private readonly cursor: StreamCursor
  private readonly budget: PageBudget = new PageBudget()
  private readonly items: StreamMessage[] = []
  private timer: number
  private storedAt = 0
  /** The offset behind the last message that was looked at; undefined before the first. */
  private next: number | undefined = undefined
  private looked = 0
  private asked = 0
  private readBytes = 0

  constructor(
    state: ShardState,
    stream: StreamQueue,
    { bytes = bodyBytesPreset, count = countPreset, search }: CommandOf<'peekStream'>,
    from: OffsetSpec,
    done: Done,
  ) {
    this.state = state
    this.stream = stream
    this.done = done
    this.count = Math.max(1, Math.min(count, countMax))
    this.bodyBytes = Math.max(0, Math.min(bytes, bodyBytesMax))
    this.search = search ? new MessageSearch(state, search) : undefined
    this.end = stream.end.next
    this.timer = state.timers.add(state.clock.now + patienceMs, this, 0)
    this.cursor = stream.log.openCursor({ from, filter: undefined, matchUnfiltered: false }, this)
  }

  /** `takenBytes` is the size of the message that has just come. */
  askForMore(takenBytes = 0): void {
    const wanted = this.search === undefined ? this.count : searchedPerStep
    const more = Math.min(wanted, this.looked + readAhead) - this.asked
    this.asked += more
    this.cursor.allow(more, takenBytes)
  }

  onChunk(time: number): void {
    this.storedAt = time
  }

  onEntry(offset: number, words: Int32Array, e: number): void {
    const { budget, items, storedAt } = this
    const { arena } = this.state
    if (offset >= this.end) return this.finish(this.end)
    if (this.search?.matchesEntry(words, e, budget) !== false) {
      const content = readContent(arena, words, e, this.bodyBytes)
      budget.charge(words[e + 4] as number, content.body.length)
      items.push({ ...content, offset, storedAt })
    }
    const size = words.subarray(e + 2, e + 6).reduce((sum, each) => sum + each)
    this.readBytes += size
    this.looked++
    this.next = offset + 1
    const isFull = items.length >= this.count || budget.isSpent
    const isTired = this.looked >= searchedPerStep || this.readBytes >= readBytesPerStep
    if (isFull || isTired || this.next >= this.end) this.finish(this.next)
    else this.askForMore(size)
  }

  onCaughtUp(): void {
    this.finish(this.end)
  }

  onPermitWanted(): void {
    this.cursor.permit()
  }

  onTimer(): number {
    this.timer = -1
    if (this.next !== undefined) this.finish(this.next)
    else {
      this.cursor.close()
      const text = `stream '${this.stream.name}' cannot be read at the moment`
      this.done({ error: { scope: 'channel', code: 503, reason: 'unavailable', text } })
    }
    return 1
  }

  private finish(next: number): void {
    const { end, items, looked } = this
    if (this.timer >= 0) this.state.timers.cancel(this.timer)
    this.cursor.close()
    this.done({ first: Math.min(this.stream.first, end), end, items, looked, next })
  }
}
