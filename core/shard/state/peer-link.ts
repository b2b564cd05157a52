// A shard's end of the two rings that join it with another shard. Most records in them are forwarded
// publishes and the answers about those.

import type { Arena } from '../../../shared/bus/arena.ts'
import { BytesAhead } from '../../../shared/bus/bytes-ahead.ts'
import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { ControlAssembler, Lane } from '../../../shared/bus/lane.ts'
import { RingReader, RingWriter } from '../../../shared/bus/ring.ts'
import type { SlabReclaimer } from '../../../shared/bus/slab-reclaimer.ts'
import {
  askEntryAt,
  entryWords,
  extentWords,
  forwardEntryAt,
  Record,
} from '../../../shared/bus/wire.ts'
import { ConfirmTracker } from '../../model/confirm/confirm-tracker.ts'
import type { AnswerListener, Receipt } from '../../model/queue/receipt.ts'

export class PeerLink {
  readonly shard: number
  readonly lane: Lane
  readonly in: RingReader
  readonly bell: Doorbell
  readonly assembler: ControlAssembler
  /** Messages that the peer has forwarded to this shard, until the peer is told that they are safe. */
  readonly arrivals: ConfirmTracker
  /** The receipt of each of those messages, which enters it into `arrivals`. */
  readonly arrivalReceipt: Receipt
  /** The bodies of dead letters that the peer has not copied yet. */
  readonly deadLetterBytes: BytesAhead = new BytesAhead()
  /** See the op `absence`. The count goes up when one begins. */
  isAbsent = false
  absences = 0
  private readonly lastReference: Float64Array
  /** Senders of the messages that were forwarded to the peer, in the order in which it answers. */
  private readonly listeners: AnswerListener[]
  private readonly waitingSequences: number[]
  private waitingFrom: number

  constructor(
    shard: number,
    toPeer: SharedArrayBuffer,
    fromPeer: SharedArrayBuffer,
    bell: SharedArrayBuffer,
    arena: Arena,
    reclaimer: SlabReclaimer,
  ) {
    const writer = new RingWriter(toPeer)
    this.shard = shard
    this.bell = new Doorbell(bell)
    this.lane = new Lane(writer, this.bell)
    this.in = new RingReader(fromPeer)
    this.assembler = new ControlAssembler()
    this.arrivals = new ConfirmTracker()
    this.arrivalReceipt = {
      placed: (answers, position, refused) => {
        const sequence = this.arrivals.push(answers, position)
        if (refused) this.arrivals.refuse(sequence)
        return sequence
      },
      answered: (sequence, refused) => this.arrivals.answer(sequence, refused),
      refusedBy: (sequence, target) => this.arrivals.nameRefuser(sequence, Math.max(0, target)),
    }
    // A shard copies a message before it releases the record, so it never pins a slab. The numbers of
    // peers are negative, since those of gateways are positive.
    const noPins = new Int32Array(new SharedArrayBuffer(arena.slabCount * 4))
    this.lastReference = reclaimer.watch(-1 - shard, writer, noPins)
    this.listeners = []
    this.waitingSequences = []
    this.waitingFrom = 0
  }

  // HOT: once per forwarded publish
  /** How many words of the ring `forward` needs. */
  forwardWords(words: Int32Array, e: number, queues: number): number {
    return forwardEntryAt + entryWords + (words[e + 6] as number) * extentWords + 1 + queues
  }

  // HOT: once per forwarded publish
  /**
   * Sends the message at `words[e..]` to `queues` of the peer. The caller has made sure that the ring
   * has room. The message came at `arrival` (see stampOf). The peer's answer goes to `listener`, with
   * `sequence`.
   */
  forward(
    words: Int32Array,
    e: number,
    flags: number,
    arrival: number,
    queues: readonly number[],
    listener: AnswerListener | undefined,
    sequence: number,
  ): void {
    const size = this.forwardWords(words, e, queues.length)
    const index = this.lane.reserve(size)
    const to = this.lane.ring.words
    const entrySize = entryWords + (words[e + 6] as number) * extentWords
    to[index] = (size << 8) | Record.forward
    to[index + 1] = listener === undefined ? 0 : 1
    to[index + 2] = flags
    to[index + 3] = arrival
    for (let i = 0; i < entrySize; i++) to[index + forwardEntryAt + i] = words[e + i] as number
    let at = index + forwardEntryAt + entrySize
    to[at++] = queues.length
    for (let i = 0; i < queues.length; i++) to[at++] = queues[i] as number
    this.lane.ring.commit(size)
    const { total } = this.lane.ring
    this.lastReference[words[e] as number] = total
    for (let i = entryWords; i < entrySize; i += extentWords) {
      this.lastReference[words[e + i] as number] = total
    }
    if (listener === undefined) return
    this.listeners.push(listener)
    this.waitingSequences.push(sequence)
  }

  /**
   * Asks the peer whether a deduplicating exchange has seen the message at `words[0..]` before. The
   * peer keeps the ids that the exchange has seen. False when the ring is full.
   */
  ask(question: number, exchange: number, words: Int32Array): boolean {
    const size = askEntryAt + entryWords
    const index = this.lane.reserve(size)
    if (index < 0) return false
    const to = this.lane.ring.words
    to[index] = (size << 8) | Record.ask
    to[index + 1] = question
    to[index + 2] = exchange
    for (let i = 0; i < entryWords; i++) to[index + askEntryAt + i] = words[i] as number
    // The id is in the properties, so the body is left out.
    to[index + askEntryAt + 5] = 0
    to[index + askEntryAt + 6] = 0
    this.lane.ring.commit(size)
    this.lastReference[words[0] as number] = this.lane.ring.total
    return true
  }

  /** Whether the peer has not answered all messages yet that were forwarded to it. */
  get awaitsAnswers(): boolean {
    return this.waitingFrom < this.listeners.length
  }

  /** Tells the senders of the next `count` forwarded messages what the peer has answered: see Record.forwarded. */
  answered(count: number, answer: number): void {
    for (let i = 0; i < count; i++) {
      const from = this.waitingFrom++
      const listener = this.listeners[from]
      if (listener === undefined) break
      const sequence = this.waitingSequences[from] as number
      if (answer > 1) listener.refusedBy?.(sequence, answer - 1)
      listener.answered(sequence, answer !== 0)
    }
    // The answered front is cut off only when it is most of the arrays, so each entry is moved once
    // on average.
    if (this.waitingFrom > 1024 && this.waitingFrom * 2 > this.listeners.length) {
      this.listeners.splice(0, this.waitingFrom)
      this.waitingSequences.splice(0, this.waitingFrom)
      this.waitingFrom = 0
    }
  }
}
