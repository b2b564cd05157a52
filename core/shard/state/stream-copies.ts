// During a migration, only the old broker writes a stream, and the one here is its copy. What is published to it here
// waits in memory, unconfirmed, until the old broker has it. So do the questions that only the old broker can answer.
// What still waits when the copy ends is done here, in its order.

import { entryWords, extentsMax, extentWords } from '../../../shared/bus/wire.ts'
import { copiesStreams, migrationOf } from '../../../shared/links/migration.ts'
import type { HeldQuestion, Relayed } from '../../../shared/stream/copy.ts'
import type { PublishingId } from '../../../shared/stream/publishing-id.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { Log } from '../../model/log/log.ts'
import type { MessageTable } from '../../model/message/message-table.ts'
import type { HeldMessage, StreamQueue } from '../../model/stream/stream-queue.ts'
import type { CommitWaits } from './commit-waits.ts'

interface CopiesContext {
  readonly topology: Topology
  readonly messages: MessageTable
  readonly log: Log
  readonly commitWaits: CommitWaits
  readonly random: () => number
}

export interface Write extends HeldMessage {
  /** That of the publisher of a batch. Undefined for a message of another protocol. */
  readonly reference: string | undefined
  /** Appends it to the stream here. Its entry is at `words[0..]`. */
  append(words: Int32Array): void
}

export interface Question extends Omit<HeldQuestion, 'id'> {
  /** Without a sequence, the stream here has the answer. */
  answer(sequence: PublishingId | undefined): void
}

export type Waiting = { takenBy?: object } & (
  | { readonly write: Write; readonly row: number }
  | { readonly question: Question }
)

export class StreamCopies {
  /** Hears that something new waits for the stream. */
  readonly onWaiting: Map<StreamQueue, () => void> = new Map()
  private readonly context: CopiesContext
  /** By ids, oldest first. */
  private readonly waiting: Map<StreamQueue, Map<number, Waiting>> = new Map()
  private readonly grown: Set<StreamQueue> = new Set()
  private readonly words: Int32Array = new Int32Array(entryWords + extentsMax * extentWords)
  /** The vhosts whose streams are copies, as of that version of the topology. */
  private vhosts: readonly string[] = []
  private version = -1
  private lastId: number | undefined

  constructor(context: CopiesContext) {
    this.context = context
  }

  // HOT: once per publish and stream
  isActive(): boolean {
    const { topology } = this.context
    if (topology.version !== this.version) {
      const migration = migrationOf(topology.globalParameters)
      this.vhosts = copiesStreams(migration) ? migration.vhosts : []
      this.version = topology.version
    }
    return this.vhosts.length > 0 || this.waiting.size > 0
  }

  isCopy({ id }: StreamQueue): boolean {
    const record = this.context.topology.queuesById.get(id)
    return this.isActive() && record !== undefined && this.vhosts.includes(record.vhost.name)
  }

  // HOT: once per publish and stream
  /** Whether what comes for the stream now has to wait. */
  holds(stream: StreamQueue): boolean {
    return this.isActive() && (this.waiting.has(stream) || this.isCopy(stream))
  }

  // HOT: once per publish and stream
  holdMessage(
    stream: StreamQueue,
    words: Int32Array,
    e: number,
    flags: number,
  ): HeldMessage | undefined {
    return this.holds(stream)
      ? this.holdWrite(stream, words, e, flags, writeOf(stream, flags))
      : undefined
  }

  holdWrite(stream: StreamQueue, words: Int32Array, e: number, flags: number, write: Write): Write {
    this.add(stream, { write, row: this.context.messages.add(words, e, flags) })
    return write
  }

  /** Returns its id. */
  add(stream: StreamQueue, waiting: Waiting): number {
    // In a cluster, an answer that was meant for the last leader must not fit anything here.
    this.lastId = (this.lastId ?? this.context.random() * 2 ** 20) + 1
    this.waiting.getOrInsertComputed(stream, () => new Map()).set(this.lastId, waiting)
    this.grown.add(stream)
    return this.lastId
  }

  waitingFor(stream: StreamQueue): Iterable<[number, Waiting]> {
    return this.waiting.get(stream) ?? []
  }

  /** The entry of a write, until the next call. */
  entryOf(row: number): Int32Array {
    this.context.messages.writeEntry(row, this.words, 0)
    return this.words
  }

  settle(stream: StreamQueue, { id, isRefused = false, sequence }: Relayed): void {
    const waiting = this.remove(stream, id)
    if (waiting === undefined) return
    if ('write' in waiting) waiting.write.onAnswer?.(isRefused)
    else waiting.question.answer(sequence)
  }

  /** Returns whether anything was done. */
  turn(): boolean {
    if (this.waiting.size === 0) return false
    let any = this.grown.size > 0
    for (const stream of this.grown) this.onWaiting.get(stream)?.()
    this.grown.clear()
    for (const stream of this.waiting.keys()) {
      if (!this.isCopy(stream) && this.release(stream)) any = true
    }
    return any
  }

  private release(stream: StreamQueue): boolean {
    const { commitWaits, log } = this.context
    let any = false
    for (const [id, waiting] of this.waitingFor(stream)) {
      if ('question' in waiting || stream.deleted) this.settle(stream, { id, isRefused: true })
      else {
        const words = this.entryOf(waiting.row)
        if (!log.hasRoom(words[6] as number, 1)) break
        waiting.write.append(words)
        commitWaits.add(() => waiting.write.onAnswer?.(false))
        this.remove(stream, id)
      }
      any = true
    }
    return any
  }

  private remove(stream: StreamQueue, id: number): Waiting | undefined {
    const all = this.waiting.get(stream)
    const waiting = all?.get(id)
    if (all === undefined || waiting === undefined) return undefined
    all.delete(id)
    if (all.size === 0) this.waiting.delete(stream)
    if ('row' in waiting) this.context.messages.release(waiting.row)
    return waiting
  }
}

function writeOf(stream: StreamQueue, flags: number): Write {
  return {
    reference: undefined,
    append: (words) => stream.append(words, 0, flags),
    onAnswer: undefined,
  }
}
