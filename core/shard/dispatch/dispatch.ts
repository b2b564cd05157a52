// Hands messages to their destinations. All senders use this class: publishers, other shards,
// dead-lettering, and exchanges that have delayed a message or looked for duplicates.

import { EntryFlag, extentWords } from '../../../shared/bus/wire.ts'
import { stampOf } from '../../../shared/clock.ts'
import type { LateTarget, MessageTarget } from '../../model/queue/queue.ts'
import type { AnswerListener, Receipt } from '../../model/queue/receipt.ts'
import type { Destinations, RemoteTarget } from '../state/destinations.ts'
import type { ShardState } from '../state/shard-state.ts'
import { isLogged } from './destinations.ts'

export class Dispatcher {
  /**
   * Too few slabs were free for the last message that `hasRoom` was asked about. Freed slabs wake
   * nobody, so the shard has to try again by itself.
   */
  starved: boolean
  private readonly state: ShardState

  constructor(state: ShardState) {
    this.starved = false
    this.state = state
  }

  // HOT: once per message
  /**
   * Whether all destinations have room for the message at `words[at..]`, even if it grows by
   * `moreExtents`. If not, try again later.
   */
  hasRoom(
    to: Destinations,
    words: Int32Array,
    at: number,
    flags: number,
    moreExtents: number,
  ): boolean {
    return !to.needsRoom || this.isRoomIn(to, words, at, flags, moreExtents)
  }

  private isRoomIn(
    to: Destinations,
    words: Int32Array,
    at: number,
    flags: number,
    moreExtents: number,
  ): boolean {
    const { remote } = to
    for (let i = 0; i < remote.length; i++) {
      const { peer, queues } = remote[i] as RemoteTarget
      const size = peer.forwardWords(words, at, queues.length) + moreExtents * extentWords
      if (!peer.lane.hasRoom(size)) return false
    }
    if (to.delays && !this.hasSlabs(words, at)) return false
    if (!isLogged(to, flags)) return true
    return this.state.log.hasRoom((words[at + 6] as number) + moreExtents, to.durable)
  }

  // HOT: once per message; bench/micro/dispatch.ts
  /**
   * Hands the message at `words[at..]` to all destinations. `hasRoom` must have returned true.
   * `row` is the row of the message if this shard keeps it already, else -1. The receipt, if there
   * is one, is told what becomes of the message.
   */
  send(
    to: Destinations,
    words: Int32Array,
    at: number,
    asked: number,
    row: number,
    receipt: Receipt | undefined,
  ): void {
    const { local, remote } = to
    const flags = to.persists ? asked | EntryFlag.persistent : asked
    let kept = row < 0 ? row : this.sameRow(row, flags)
    let position = 0
    let refuser: MessageTarget | undefined
    if (to.durable > 1) this.beginFanOut(flags)
    for (let i = 0; i < local.length; i++) {
      const target = local[i] as MessageTarget
      kept = target.accept(words, at, flags, kept)
      if (target.logPosition > position) position = target.logPosition
      if (target.refused) refuser = target
    }
    if (to.durable > 1) this.endFanOut(flags)
    let sequence = 0
    if (receipt !== undefined) {
      // A stream answers later only during a migration, so it is not listed in `late`.
      const late = to.logsAll && local.some(answersLater) ? local.filter(answersLater) : to.late
      const later = late.length === 0 ? 0 : countLater(late)
      sequence = receipt.placed(remote.length + later, position, refuser !== undefined, to.logsAll)
      if (refuser !== undefined) receipt.refusedBy?.(sequence, refuser.id)
      if (later > 0) tellLater(late, receipt, sequence)
    }
    if (remote.length === 0) return
    const arrival = stampOf(this.state.messages.arrival)
    forwardAll(remote, words, at, flags, arrival, receipt, sequence)
  }

  /** One target of a message of QoS 2 keeps its packet id, which must not outlive a crash without the others. */
  private beginFanOut(flags: number): void {
    if ((flags & EntryFlag.once) !== 0) this.state.log.beginAtomic()
    this.state.log.beginFanOut()
  }

  private endFanOut(flags: number): void {
    if ((flags & EntryFlag.once) !== 0) this.state.log.endAtomic()
    this.state.log.endFanOut()
  }

  /**
   * Returns `row` if the queues may share it, else -1. The flags of a row tell a queue whether the
   * log has the message. So a message that was kept as transient needs another row to be
   * persistent.
   */
  private sameRow(row: number, flags: number): number {
    const before = this.state.messages.flags[row] as number
    return ((before ^ flags) & EntryFlag.persistent) === 0 ? row : -1
  }

  /** Whether enough slabs are free for the copy that a delaying exchange makes of the message. */
  private hasSlabs(words: Int32Array, at: number): boolean {
    const { arena, slabs } = this.state
    const head = (words[at + 2] as number) + (words[at + 3] as number) + (words[at + 4] as number)
    const needed = slabs.slabsFor(head + headGrowth, words[at + 5] as number)
    this.starved = needed > arena.left()
    return !this.starved
  }
}

// HOT: once per message for other shards
function forwardAll(
  remote: readonly RemoteTarget[],
  words: Int32Array,
  at: number,
  flags: number,
  arrival: number,
  receipt: Receipt | undefined,
  sequence: number,
): void {
  for (let i = 0; i < remote.length; i++) {
    const { peer, queues } = remote[i] as RemoteTarget
    const listener = receipt === undefined ? undefined : listenerFor(receipt, queues)
    peer.forward(words, at, flags, arrival, queues, listener, sequence)
  }
}

function answersLater(target: MessageTarget): target is LateTarget {
  return target.answersLater === true
}

function countLater(late: readonly LateTarget[]): number {
  let count = 0
  for (const target of late) if (target.answersLater) count++
  return count
}

function tellLater(late: readonly LateTarget[], receipt: Receipt, sequence: number): void {
  for (const target of late) {
    if (target.answersLater) target.tell(listenerFor(receipt, [target.id]), sequence)
  }
}

// HOT: once per message and other shard
function listenerFor(receipt: Receipt, targets: readonly number[]): AnswerListener {
  return receipt.partFor === undefined ? receipt : receipt.partFor(targets)
}

/**
 * How many bytes the head of a delayed message may grow: the due time is put in front, and a header
 * may become longer.
 */
const headGrowth = 64
