// Writes the blocks of one epoch to a feed, and finds out which of them are committed. It writes to
// one stream at a time. When that does not answer, all blocks that are not committed go to the other,
// and back again, as long as it takes. Any other member may take over at any moment, by fences at the
// end of both streams, and this leader may hear of it from nobody but the streams. So these rules hold:
//
// - A block is appended behind the last record that the leader knows, and nowhere else.
// - A block is committed when it is in a stream, with no fence of a later epoch before it, and all
//   blocks before it are committed. What was answered for later blocks does not count until then.
// - When a stream ends elsewhere than expected, the leader reads all that it did not know. A fence
//   of a later epoch ends the leader, and so does a gap.
// - What is sent again is the same, byte for byte, since the first copy may be there.

import { assert } from '../../../shared/assert.ts'
import { backoffMs } from '../../../shared/backoff.ts'
import type { BlockId, FeedBlock, FeedRecord } from '../../store/format/feed-record.ts'
import { buildBlock, epochOf, isSame } from '../../store/format/feed-record.ts'
import type { AppendAnswer, Feed } from './feed.ts'
import { readSome } from './feed.ts'
import { OpQueue } from './op-queue.ts'

/** How many blocks are under way at a time. */
const underWayMax = 4
/** When no stream answers, the leader pauses longer each time, up to so many milliseconds. */
const pauseMax = 100

/** What a member has got by its fences (see fence.ts). */
export interface Lead {
  readonly epoch: number
  readonly nonce: number
  /** The last block of the leaders before, as far as this one will ever know. */
  readonly after: BlockId
  /** Sequence number of the fence in each stream. */
  readonly fences: readonly number[]
}

export interface LeaderParts {
  readonly feed: Feed
  readonly salt: number
  readonly pause: (ms: number) => Promise<void>
  /**
   * Called for each block when it is committed, in order. `groups`: how many calls of `add` it
   * answers.
   */
  readonly onCommitted: (block: FeedBlock, groups: number) => void
  /** Called when another member leads. What was not committed may be there or not. */
  readonly onEnd: (later: number) => void
}

interface MadeBlock {
  readonly block: FeedBlock
  readonly groups: number
}

interface UnderWay {
  answer: AppendAnswer | undefined
}

export class Leader {
  readonly lead: Lead
  private readonly parts: LeaderParts
  private readonly ops: OpQueue
  /** For each stream, the sequence number up to which this leader knows all records. */
  private readonly seen: number[]
  /** Blocks that are not committed, oldest first. The first of them are under way. */
  private readonly blocks: MadeBlock[]
  private made: number
  /** Index of the stream that is written to. */
  private current: number
  private underWay: UnderWay[]
  /** An append has failed: nothing more is sent before it is known what the stream holds. */
  private halted: boolean
  /** How often in a row a stream had nothing new to say. */
  private silences: number
  private ended: boolean

  constructor(parts: LeaderParts, lead: Lead) {
    this.parts = parts
    this.lead = lead
    this.ops = new OpQueue()
    this.seen = [...lead.fences]
    this.blocks = []
    this.made = 0
    this.current = 0
    this.underWay = []
    this.halted = false
    this.silences = 0
    this.ended = false
    this.send()
  }

  /** Adds ops that belong together. They are committed with one of the next blocks, or never. */
  add(group: Int32Array): void {
    this.ops.add(group)
    this.send()
  }

  /** As `add` for each group, in as few blocks as possible. */
  addAll(groups: readonly Int32Array[]): void {
    for (const group of groups) this.ops.add(group)
    this.send()
  }

  /** Ends this leader, since another member leads or means to, in the epoch `later`. */
  end(later: number): void {
    if (this.ended) return
    this.ended = true
    this.halted = true
    this.parts.onEnd(later)
  }

  private send(): void {
    while (!this.halted && !this.ended && this.underWay.length < underWayMax) {
      const index = this.underWay.length
      const made = this.blocks[index] ?? this.make()
      if (made === undefined) return
      const sent: UnderWay = { answer: undefined }
      this.underWay.push(sent)
      const expected = (this.seen[this.current] as number) + index
      void this.stream()
        .append(made.block.bytes, expected)
        .then((answer) => {
          sent.answer = answer
          this.onAnswer()
        })
    }
  }

  private stream(): Feed['streams'][number] {
    return this.parts.feed.streams[this.current] as Feed['streams'][number]
  }

  /** Makes the next block. The first one is made without ops too, since it ends the epoch before. */
  private make(): MadeBlock | undefined {
    const isFirst = this.made === 0
    if (this.ops.isEmpty() && !isFirst) return undefined
    this.made++
    const id = { epoch: this.lead.epoch, number: this.made }
    const after = isFirst ? this.lead.after : undefined
    const groups = this.ops.take()
    const block = buildBlock(this.parts.salt, { id, seen: [...this.seen], after }, groups)
    const made = { block, groups: groups.length }
    this.blocks.push(made)
    return made
  }

  private onAnswer(): void {
    if (this.ended) return
    while (!this.halted && this.underWay[0]?.answer !== undefined) {
      const { answer } = this.underWay[0]
      const next = (this.seen[this.current] as number) + 1
      if (answer.outcome === 'taken' && answer.sequence === next) {
        this.underWay.shift()
        this.seen[this.current] = next
        this.silences = 0
        this.commitNext()
      } else this.halted = true
    }
    if (!this.halted) this.send()
    else if (this.underWay.every(({ answer }) => answer !== undefined)) void this.findOut()
  }

  private commitNext(): void {
    const made = this.blocks.shift()
    assert(made !== undefined, 'a committed block was sent')
    this.parts.onCommitted(made.block, made.groups)
  }

  /** Finds out what the stream holds after an append has failed, and goes on there or in the other. */
  private async findOut(): Promise<void> {
    const heard = this.underWay.map(({ answer }) => lastOf(answer))
    this.underWay = []
    const before = this.seen[this.current]
    await this.readTo(Math.max(...heard))
    if (this.ended) return
    if (this.seen[this.current] === before) {
      this.current = 1 - this.current
      this.silences++
      if (this.silences > 1) await this.parts.pause(backoffMs(1, this.silences, pauseMax))
    } else this.silences = 0
    this.halted = false
    this.send()
  }

  /** Reads on in the current stream, up to the sequence number `last` if the stream has it. */
  private async readTo(last: number): Promise<void> {
    const stream = this.stream()
    while ((this.seen[this.current] as number) < last) {
      const found = await readSome(stream, (this.seen[this.current] as number) + 1, last)
      if (found.length === 0 || this.ended) return
      for (const { sequence, record } of found) {
        if (isLater(record, this.lead)) {
          this.end(epochOf(record))
          return
        }
        // Only a later leader purges what this one has not seen, and its fence may have been among it.
        if (sequence > (this.seen[this.current] as number) + 1) return this.end(this.lead.epoch + 1)
        this.seen[this.current] = sequence
        if (record.kind === 'block' && isSame(record.id, this.blocks[0]?.block.id))
          this.commitNext()
      }
    }
  }
}

/** Whether a record shows that another member has taken over from `lead`, or has led before it. */
export function isLater(
  record: FeedRecord,
  { epoch, nonce }: Pick<Lead, 'epoch' | 'nonce'>,
): boolean {
  // A fence with the same epoch and another nonce is from before this member was started anew.
  if (record.kind === 'fence') return record.epoch >= epoch && record.nonce !== nonce
  return record.id.epoch > epoch
}

function lastOf(answer: AppendAnswer | undefined): number {
  if (answer === undefined || answer.outcome === 'unknown') return 0
  return answer.outcome === 'taken' ? answer.sequence : answer.last
}
