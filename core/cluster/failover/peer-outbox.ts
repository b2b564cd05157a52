// What a shard has sent to a shard of another leader, until it is answered (see peer-journal.ts).

import { pack, unpack } from '../../../shared/bus/control.ts'
import { EntryFlag, Judged, Record } from '../../../shared/bus/wire.ts'
import { channelRefusal } from '../../../shared/errors.ts'
import { shardDown } from '../../../shared/queue-down.ts'
import type { PeerOp, PeerReply } from '../../shard/state/shard-requests.ts'
import type { ItemWriter } from './bridge-items.ts'
import { recordOf, wordOf } from './bridge-items.ts'

interface Request {
  readonly name: PeerOp['peer']
  readonly payload: Buffer
  isSent: boolean
  /** How many of the held messages have to be sent before it. */
  behind: number
}

/** A message that an exchange has let through as the first with its id. The peer forgets the id with the link. */
interface First {
  readonly question: Buffer
  /** Whether the peer has to be asked again, was asked again, or waits for the outcome. */
  phase: 'forgotten' | 'asked' | 'awaited'
  /** The record `firstEnded`, if it came before the peer waited for it. */
  outcome: Buffer | undefined
}

/** The record of a forwarded message. Undefined stands for one that is refused when its turn has come. */
type Forward = Buffer | undefined

const unknownOutcome: PeerReply = {
  reply: {
    error: channelRefusal(
      'unavailable',
      'INTERNAL_ERROR',
      'the queue has a new leader, so the request may have been carried out or not',
    ),
  },
}

export class PeerOutbox {
  heldBytes = 0
  private readonly toShard: ItemWriter
  private readonly toPeer: ItemWriter
  private isOpen = false
  /** The number of the peer, while it is absent. */
  private absentPeer: number | undefined
  /** Both lists are in the order of sending, which is that of the answers. */
  private readonly unanswered: Forward[] = []
  private held: Forward[] = []
  /** The questions to deduplicating exchanges. Undefined for a duplicate that waits for the outcome of the first. */
  private readonly questions: Map<number, Buffer | undefined> = new Map()
  /** By the numbers of their questions, until the peer is told their outcome. */
  private readonly firsts: Map<number, First> = new Map()
  private readonly requests: Map<number, Request> = new Map()
  /** A message of QoS 2 is refused, so those behind it are too, or they would overtake it. */
  refusesOnce = false

  constructor(toShard: ItemWriter, toPeer: ItemWriter) {
    this.toShard = toShard
    this.toPeer = toPeer
  }

  // HOT: once per forwarded message
  /** Takes a record `forward` or `ask`. */
  send(type: number, record: Buffer): void {
    if (this.absentPeer !== undefined) return this.answerInPlace(type, record)
    if (type === Record.ask) this.questions.set(wordOf(record, 1), record)
    else if (!this.isOpen) {
      this.held.push(record)
      this.heldBytes += record.length
    } else if (this.refusesOnce && isOnce(record)) return this.refuse()
    else if (wordOf(record, 1) === 1) this.unanswered.push(record)
    if (this.isOpen) this.toPeer.record(0, record)
  }

  /** Takes a record `firstEnded`. */
  endFirst(record: Buffer): void {
    const [number, isRefused] = [wordOf(record, 1), wordOf(record, 2) === 1]
    const first = this.firsts.get(number)
    if (first === undefined) return
    if (first.phase === 'awaited') {
      this.firsts.delete(number)
      this.toPeer.record(0, record)
    } else if (first.phase === 'forgotten' && isRefused) this.firsts.delete(number)
    else first.outcome = record
  }

  ask(request: number, name: Request['name'], payload: Buffer): void {
    if (this.absentPeer !== undefined)
      return this.toShard.control(
        0,
        Record.reply,
        request,
        pack(replyOfAbsent(this.absentPeer, payload)),
      )
    this.requests.set(request, { name, payload, isSent: this.isOpen, behind: this.held.length })
    if (this.isOpen) this.toPeer.control(0, Record.control, request, payload)
  }

  requestsOf(names: readonly Request['name'][]): number[] {
    return [...this.requests].filter(([, { name }]) => names.includes(name)).map(([id]) => id)
  }

  /** Takes a record `forwarded` or `judged`. */
  onAnswer(type: number, record: Buffer): void {
    const [first, second] = [wordOf(record, 1), wordOf(record, 2)]
    if (type === Record.forwarded) return this.answerForwards(first, second)
    if (!this.questions.has(first)) return this.onJudgedAgain(first, second)
    const question = this.questions.get(first)
    if (second === Judged.first && question !== undefined)
      this.firsts.set(first, { question, phase: 'awaited', outcome: undefined })
    if (second === Judged.openDuplicate) this.questions.set(first, undefined)
    else this.questions.delete(first)
    this.toShard.record(0, record)
  }

  /** The shard has its answer already. If another message has taken the id meanwhile, both pass. */
  private onJudgedAgain(number: number, judged: number): void {
    const first = this.firsts.get(number)
    if (first === undefined || judged !== Judged.first) return void this.firsts.delete(number)
    first.phase = 'awaited'
    if (first.outcome !== undefined) this.endFirst(first.outcome)
  }

  onReply(request: number, payload: Uint8Array): void {
    if (this.requests.delete(request)) this.toShard.control(0, Record.reply, request, payload)
  }

  answerAll(requests: readonly number[]): void {
    for (const request of requests) this.onReply(request, pack({}))
  }

  /**
   * Sends all that is not answered. Requests keep their places: a fence stays behind its messages, and the peer reads
   * no further than a message whose queue is not declared yet. Questions come behind the declarations of their exchanges.
   */
  open(): void {
    this.isOpen = true
    this.heldBytes = 0
    const held = this.held.splice(0)
    let next = 0
    for (const [request, { name, payload, behind }] of this.requests) {
      while (next < behind) this.sendHeld(held[next++])
      this.ask(request, name, payload)
    }
    while (next < held.length) this.sendHeld(held[next++])
    for (const first of this.firsts.values()) {
      first.phase = 'asked'
      this.toPeer.record(0, first.question)
    }
    for (const record of this.questions.values()) if (record) this.toPeer.record(0, record)
  }

  private sendHeld(record: Forward): void {
    if (record === undefined) this.refuse()
    else this.send(Record.forward, record)
  }

  private refuse(): void {
    this.unanswered.push(undefined)
    this.answerForwards(0, 0)
  }

  /** Answers all that waits, and all that comes before `endAbsence`. To be called after `takeBack`. */
  beginAbsence(peer: number): void {
    const [requests, questions] = [[...this.requests], [...this.questions.values()]]
    this.absentPeer = peer
    this.heldBytes = 0
    this.requests.clear()
    this.questions.clear()
    this.firsts.clear()
    for (const record of this.held.splice(0)) this.sendHeld(record)
    for (const record of questions) if (record) this.send(Record.ask, record)
    for (const [request, { name, payload }] of requests) this.ask(request, name, payload)
  }

  endAbsence(): void {
    this.absentPeer = undefined
  }

  /** A message whose id cannot be looked up passes its exchange, since the queues behind that may well be there. */
  private answerInPlace(type: number, record: Buffer): void {
    const first = wordOf(record, 1)
    if (type === Record.ask) this.toShard.record(0, recordOf(Record.judged, [first, Judged.passes]))
    else if (first === 1) this.refuse()
  }

  /** Sends nothing more over this link. Answers are still taken. */
  hold(): void {
    this.isOpen = false
  }

  /** The link is gone. Returns whether messages were under way that must not be sent again. */
  takeBack(): boolean {
    const sent = this.unanswered.splice(0)
    const hasOnce = sent.some((record) => record !== undefined && isOnce(record))
    this.isOpen = false
    this.held = [...sent, ...this.held]
    for (const request of this.requests.values()) request.behind += sent.length
    this.refusesOnce ||= hasOnce
    for (const first of this.firsts.values()) first.phase = 'forgotten'
    for (const [number, record] of this.questions) {
      if (record === undefined)
        this.onAnswer(Record.judged, recordOf(Record.judged, [number, Judged.firstIsRefused]))
    }
    // An operator's command could take effect twice.
    for (const [request, { name, isSent }] of this.requests)
      if (name === 'command' && isSent) this.onReply(request, pack(unknownOutcome))
    return hasOnce
  }

  /** Passes on the peer's answer for so many messages, with the refusals that belong between and behind them. */
  private answerForwards(count: number, refused: number): void {
    const { unanswered, toShard } = this
    for (let left = count; unanswered.length > 0;) {
      const isLost = unanswered[0] === undefined
      const most = Math.min(isLost ? unanswered.length : left, unanswered.length)
      let run = 0
      while (run < most && (unanswered[run] === undefined) === isLost) run++
      if (run === 0) return
      unanswered.splice(0, run)
      if (!isLost) left -= run
      toShard.record(0, recordOf(Record.forwarded, [run, isLost ? 1 : refused]))
    }
  }
}

/** Changes count as applied, since the next link begins with all that is declared. Of `storedIds`, `{}` says that it cannot tell. */
function replyOfAbsent(peer: number, payload: Buffer): PeerReply {
  const op = unpack<PeerOp>(payload)
  if (op.peer === 'queueStats') return { isDown: true }
  if (op.peer !== 'command') return {}
  const isList = op.command.op === 'listConsumers' || op.command.op === 'queueConsumers'
  return { reply: isList ? { items: [], next: undefined } : { error: shardDown(peer) } }
}

function isOnce(forward: Buffer): boolean {
  return wordOf(forward, 1) === 1 && (wordOf(forward, 2) & EntryFlag.once) !== 0
}
