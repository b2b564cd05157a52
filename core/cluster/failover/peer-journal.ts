// Stands between a shard of this node and one of another leader. The shard here does not notice when that leader is
// replaced or the link breaks: what it has sent is repeated, and its answers for the last link are dropped.
//
// The registry begins each link with all that the other shard may lack, so that one need not have seen every change.

import type { BridgeMeta } from '../../../shared/bus/bridge-wire.ts'
import { unpack } from '../../../shared/bus/control.ts'
import { Record } from '../../../shared/bus/wire.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { PeerOp } from '../../shard/state/shard-requests.ts'
import { ItemReader, ItemWriter } from './bridge-items.ts'
import { PeerInbox } from './peer-inbox.ts'
import { PeerOutbox } from './peer-outbox.ts'

/** The number of the request `catchUp`, far above those of a shard. */
const catchUpRequest = 2 ** 30

export class PeerJournal {
  readonly toShard: ItemWriter = new ItemWriter()
  readonly toPeer: ItemWriter = new ItemWriter()
  readonly fromShard: ItemReader
  /** The journal waits for an answer of its own shard, which has to be read however much is held. */
  awaitsShard = false
  private readonly inbox: PeerInbox = new PeerInbox(this.toShard, this.toPeer)
  private readonly outbox: PeerOutbox = new PeerOutbox(this.toShard, this.toPeer)
  private readonly isRegistry: boolean
  private readonly peer: number
  private readonly isPeerRegistry: boolean
  private isAttached = false
  private isAbsent = false
  /** The registry here has read all declarations from disk. Before, it must not say what there is. */
  private isComplete = false
  /** The peer's op `describeTopology`, until the registry here can answer it. */
  private topologyRequest: Uint8Array | undefined
  /** The requests of the registry that the `catchUp` under way covers. */
  private covered: readonly number[] = []
  private isLeaving = false
  private isPeerLeaving = false
  private isPeerHolding = false

  constructor(shard: number, peer: number) {
    this.peer = peer
    this.isRegistry = shard === registryShard
    this.isPeerRegistry = peer === registryShard
    this.fromShard = new ItemReader({
      onRecord: (_, type, record) => {
        if (type === Record.forwarded || type === Record.judged) this.inbox.onAnswer(type, record)
        else if (type !== Record.firstEnded) this.outbox.send(type, record)
        else this.outbox.endFirst(record)
      },
      onControl: (_, type, request, payload) => {
        if (type === Record.reply) this.inbox.onReply(request, payload)
        else this.onShardRequest(request, payload)
      },
      onMeta: () => {},
    })
  }

  /** Bytes of messages that wait for a link. */
  get heldBytes(): number {
    return this.outbox.heldBytes
  }

  /** After `leave`: whether the peer has all its answers, so that it will repeat nothing to the next leader. */
  get isQuiet(): boolean {
    return !this.isAttached || (this.isPeerHolding && this.inbox.isEmpty)
  }

  /** There is a new link, and the last one was detached. Returns the reader for what it brings. */
  attach(): ItemReader {
    this.isAttached = true
    if (this.isAbsent) this.setAbsent(false)
    if (this.isLeaving) this.leave()
    if (this.isPeerRegistry) this.askForTopology()
    else if (!this.isRegistry) this.open()
    return new ItemReader({
      onRecord: (_, type, record) => {
        if (type === Record.forwarded || type === Record.judged) this.outbox.onAnswer(type, record)
        else this.inbox.take(type, record)
      },
      onControl: (_, type, request, payload) => {
        if (type === Record.control) this.inbox.onRequest(request, payload)
        else if (request === catchUpRequest) this.outbox.answerAll(this.covered)
        else this.outbox.onReply(request, payload)
        // A registry that says what is declared has its messages back, and so has a shard that answers that.
        if (request === catchUpRequest) this.open()
      },
      onMeta: (meta) => this.onMeta(meta),
    })
  }

  detach(): void {
    this.isAttached = false
    this.awaitsShard = false
    this.topologyRequest = undefined
    this.isPeerLeaving = false
    this.isPeerHolding = false
    this.toPeer.take()
    this.inbox.forget()
    if (this.outbox.takeBack()) this.inbox.ask({ peer: 'outcomeUnknown' })
  }

  /** The peer's group has had no leader for so long that the journal answers in its place, until the next link. */
  beginAbsence(): void {
    if (!this.isAbsent) this.setAbsent(true)
  }

  /** The shard hears of it before the first refusal, and after the last. */
  private setAbsent(isAbsent: boolean): void {
    this.isAbsent = isAbsent
    this.inbox.ask({ peer: 'absence', isAbsent })
    if (isAbsent) this.outbox.beginAbsence(this.peer)
    else this.outbox.endAbsence()
  }

  /** The leader of this shard is about to hand over. */
  leave(): void {
    this.isLeaving = true
    if (this.isAttached) this.toPeer.meta({ meta: 'leaving' })
  }

  private open(): void {
    if (this.isPeerLeaving) return
    // Clients that have published since the first warning are refused too. Without one of their own, their
    // sessions would forget the ids of messages that other shards have taken.
    if (this.outbox.refusesOnce) {
      this.inbox.ask({ peer: 'outcomeUnknown' }, () => {
        // From its answer on, the shard forwards nothing more of those clients.
        this.outbox.refusesOnce = false
      })
    }
    this.outbox.open()
  }

  private onMeta(said: BridgeMeta): void {
    if (said.meta === 'topologyRequest') this.onTopologyRequest(said.op)
    if (said.meta === 'holding') this.isPeerHolding = true
    if (said.meta !== 'leaving') return
    this.isPeerLeaving = true
    this.outbox.hold()
    this.toPeer.meta({ meta: 'holding' })
  }

  private onShardRequest(request: number, payload: Buffer): void {
    const { peer: name } = unpack<PeerOp>(payload)
    this.outbox.ask(request, name, payload)
    if (!this.isRegistry || this.isComplete) return
    // No client is served before all shards have answered `recover`, so changes before it need not wait.
    if (name === 'apply') this.outbox.answerAll([request])
    else if (name === 'recover') {
      this.isComplete = true
      this.beginCatchUp()
    }
  }

  private askForTopology(): void {
    this.awaitsShard = true
    this.inbox.ask({ peer: 'digestTopology' }, (op) => {
      this.awaitsShard = false
      this.toPeer.meta({ meta: 'topologyRequest', op })
    })
  }

  private onTopologyRequest(op: Uint8Array): void {
    this.topologyRequest = op
    this.beginCatchUp()
  }

  private beginCatchUp(): void {
    const { topologyRequest } = this
    if (topologyRequest === undefined || !this.isComplete) return
    this.topologyRequest = undefined
    this.awaitsShard = true
    this.inbox.send(topologyRequest, (catchUp) => {
      this.awaitsShard = false
      this.covered = this.outbox.requestsOf(['apply', 'recover'])
      this.toPeer.control(0, Record.control, catchUpRequest, catchUp)
    })
  }
}
