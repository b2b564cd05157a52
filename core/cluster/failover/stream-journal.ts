// The part of a shard's journal for subscriptions of the stream protocol. Their gateway reads the files itself,
// so it is told the folders of this node, and no more of a stream than this node has (see ReplicaWait).
// Without a replica, the gateway asks for chunks, which the leader's node reads without troubling the shard.

import type { ControlOp, OpOf, ShardEvent } from '../../../shared/bus/control.ts'
import type { Replies } from '../../../shared/bus/replies.ts'
import type { BatchQuestion } from '../../../shared/stream/chunk-batch.ts'
import type { OpenSessions, StreamSubscription } from './open-sessions.ts'
import type { ReplicaWait } from './replica-wait.ts'

export interface StreamJournalParts {
  readonly open: OpenSessions
  readonly replica: ReplicaWait
  /** Turns a path of the leader into that of the same file on this node. */
  readonly localPath: (path: string) => string
  readonly tellGateway: (event: ShardEvent) => void
  readonly askLeader: (request: number, question: BatchQuestion) => void
  /** Sends a request of the journal. The connection is closed if it is refused. */
  readonly ask: (connection: number, op: ControlOp) => void
}

type FilesOp = OpOf<'streamSubscribe' | 'streamStats'>

/** Whether the gateway reads files when it has the answer. */
export function leadsToFiles(op: ControlOp): op is FilesOp {
  return op.op === 'streamSubscribe' || op.op === 'streamStats'
}

export class StreamJournal {
  private readonly parts: StreamJournalParts
  /** For subscriptions whose answer is held, the events that have to follow it. */
  private readonly heldEvents: WeakMap<StreamSubscription, ShardEvent[]> = new WeakMap()
  /** Those that were active under the last leader, and have not yet been made so by this one. */
  private unconfirmed: Set<StreamSubscription> = new Set()
  /** The requests for chunks that have no answer yet. A leader that hands over does not wait for them. */
  private readonly reads: Map<number, BatchQuestion> = new Map()

  constructor(parts: StreamJournalParts) {
    this.parts = parts
  }

  /** Calls `answer` when the files that the reply speaks of are on this node. */
  holdReply(op: FilesOp, reply: Replies[FilesOp['op']], answer: (reply: object) => void): void {
    const { open, replica, localPath, tellGateway } = this.parts
    const local = { ...reply, folder: localPath(reply.folder) }
    const connection = open.connectionOf(op)
    const subscription =
      op.op === 'streamSubscribe' ? open.streamSubscriptions.get(op.subscription) : undefined
    const events: ShardEvent[] = []
    if (subscription !== undefined) this.heldEvents.set(subscription, events)
    const pass = (): void => {
      answer(local)
      if (subscription !== undefined) this.heldEvents.delete(subscription)
      // The numbers of a closed connection may be those of another one by now.
      if (open.connectionOf(op) === connection) for (const event of events) tellGateway(event)
    }
    replica.hold(pass)
  }

  read(request: number, question: BatchQuestion): void {
    this.reads.set(request, question)
    this.parts.askLeader(request, question)
  }

  onRead(request: number): void {
    this.reads.delete(request)
  }

  repeatReads(): void {
    for (const [request, question] of this.reads) this.parts.askLeader(request, question)
  }

  /** False if the event is not about such a subscription. */
  takesEvent(event: ShardEvent): boolean {
    const { open } = this.parts
    const subscription = 'consumer' in event && open.streamSubscriptions.get(event.consumer)
    if (!subscription) return false
    if (event.event === 'consumerCancelled') open.removeConsumer(event.consumer)
    else if (event.event === 'consumerActive') {
      // It reads on where it is. Told again, it would begin anew from its stored offset.
      if (this.unconfirmed.delete(subscription) && event.active) return true
      if (subscription.isStopping && !event.active) return true
      subscription.isActive = event.active
      if (event.active) delete subscription.isStopping
      else subscription.isStopping = true
    }
    this.tell(subscription, event)
    return true
  }

  /** The active ones are opened first, in case the leader no longer waits for this node. */
  restore(): void {
    const all = [...this.parts.open.streamSubscriptions.values()]
    this.unconfirmed = new Set(all.filter(({ isActive }) => isActive))
    for (const { op, stream, since, isActive, isStopping } of new Set([
      ...this.unconfirmed,
      ...all,
    ]))
      this.parts.ask(op.connection, {
        ...op,
        resumed: { stream, since, isWaiting: !isActive, isStopping },
      })
  }

  /** Stops those whose turn another member has got. To be called when all nodes have restored theirs. */
  stopDisplaced(): void {
    for (const [consumer, subscription] of this.parts.open.streamSubscriptions) {
      if (!this.unconfirmed.has(subscription)) continue
      subscription.isActive = false
      this.tell(subscription, { event: 'consumerActive', consumer, active: false })
    }
    this.unconfirmed.clear()
  }

  private tell(subscription: StreamSubscription, event: ShardEvent): void {
    const held = this.heldEvents.get(subscription)
    if (held === undefined) this.parts.tellGateway(event)
    else held.push(event)
  }
}
