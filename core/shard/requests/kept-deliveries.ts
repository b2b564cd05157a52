// Consumers of the surviving nodes keep their unsettled deliveries when a cluster gets a new leader. That leader has
// found those messages waiting in their queues, and takes them out again before any consumer is served.

import type { OpOf, RequestId } from '../../../shared/bus/control.ts'
import { readableShare } from '../../model/message/read-slabs.ts'
import type { Consumer } from '../../model/queue/consumer.ts'
import { Block } from '../../model/queue/consumer.ts'
import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { recall, takeRecalled } from '../../model/queue/recall.ts'
import type { GatewayEnd, ShardChannel } from '../state/connections.ts'
import type { ShardState } from '../state/shard-state.ts'
import { release } from './settlement.ts'

type Claim = OpOf<'keepDeliveries'>['claims'][number]

interface Request {
  readonly end: GatewayEnd
  readonly request: RequestId<'keepDeliveries'>
  readonly op: OpOf<'keepDeliveries'>
}

/** The rows of the messages that were taken out of each queue, by position, until a consumer has them. */
type Recalled = Map<MessageQueue | undefined, Map<number, number>>

export class KeptDeliveries {
  private readonly state: ShardState
  /** The gateways whose consumers may be served. */
  private readonly released: WeakSet<GatewayEnd> = new WeakSet()
  /** Requests that wait for the end of the turn or for the disk, and what has to wait for them. */
  private reading: Request[] = []
  private waiting: { readonly end: GatewayEnd; readonly work: () => void }[] = []

  constructor(state: ShardState) {
    this.state = state
  }

  /** A consumer that has come back would otherwise get the messages that one on a slower node still has. */
  onConsume(end: GatewayEnd, op: OpOf<'consume'>): void {
    const consumer = end.consumers[op.consumer]
    // No other consumer can have messages of a reply queue.
    const mayWait = op.resumed !== undefined && op.resumed.replyTo === undefined
    if (consumer === undefined || !mayWait || this.released.has(end)) return
    ;(consumer.queue as Queue).consumers.block(consumer, Block.takeover)
  }

  /** The takeover is over for this gateway. */
  release(end: GatewayEnd): void {
    this.released.add(end)
    const consumers = end.consumers.filter((consumer) => consumer !== undefined)
    release(consumers, Block.takeover)
  }

  onRequest(request: Request): void {
    this.reading.push(request)
  }

  /** Calls `work` when all earlier requests of the gateway are answered. */
  whenAnswered(end: GatewayEnd, work: () => void): void {
    if (this.reading.some((request) => request.end === end)) this.waiting.push({ end, work })
    else work()
  }

  /** Returns whether a request has been answered. */
  turn(): boolean {
    const { reading, waiting } = this
    if (reading.length === 0) return false
    const { arena } = this.state
    // No acknowledgement frees memory before all requests are answered. The last leader may have had more memory, or
    // one copy of a message for many queues.
    const lacksMemory = arena.used() >= readableShare * arena.usable()
    const ready: Request[] = []
    this.reading = []
    for (const request of reading.filter(({ end }) => !end.lost))
      (isInMemory(request) || lacksMemory ? ready : this.reading).push(request)
    const recalled = takeOut(ready)
    for (const { end, request, op } of ready) {
      const channel = end.channels[op.channel]
      this.state.reply(end, request, { lost: channel ? keep(channel, op, recalled) : [] })
    }
    this.waiting = []
    for (const { end, work } of waiting) this.whenAnswered(end, work)
    return this.reading.length < reading.length
  }

  /**
   * The gateway leaves for the next leader, and takes its deliveries along. Here, no other consumer may get them,
   * and none may become the single active one.
   */
  onMoving(end: GatewayEnd): void {
    for (const channel of end.channels) {
      channel?.finishRequeue?.()
      channel?.unacked.forget()
    }
    for (const queue of new Set(end.consumers.map((consumer) => consumer?.queue as Queue))) {
      if (queue?.singleActive !== true) continue
      for (const consumer of queue.consumers.all) queue.consumers.block(consumer, Block.takeover)
    }
  }
}

/** Has those of its messages read that are not. */
function isInMemory({ end, op }: Request): boolean {
  const areRead = op.claims.map((claim) => {
    const queue = queueOf(end, claim)
    return queue && recall(queue.messages, claim.positions)
  })
  return !areRead.includes(false)
}

/** This passes over all returned messages of a queue, so it is done once for all requests of a turn. */
function takeOut(requests: readonly Request[]): Recalled {
  const wanted = new Map<MessageQueue, (readonly number[])[]>()
  for (const { end, op } of requests) {
    if (end.channels[op.channel] === undefined) continue
    for (const claim of op.claims) {
      const queue = queueOf(end, claim)
      if (queue === undefined) continue
      const lists = wanted.get(queue) ?? []
      lists.push(claim.positions)
      wanted.set(queue, lists)
    }
  }
  return new Map(
    Array.from(wanted, ([queue, lists]) => [queue, takeRecalled(queue.messages, lists.flat())]),
  )
}

/** Undefined if the queue has been deleted, even if there is another one with its name. */
function queueOf(end: GatewayEnd, claim: Claim): MessageQueue | undefined {
  const queue = end.consumers[claim.consumer]?.queue
  return queue instanceof MessageQueue && queue.id === claim.queue ? queue : undefined
}

/** Returns the ids of the deliveries whose messages do not wait any more, or were not read. */
function keep(
  channel: ShardChannel,
  { claims, lastId }: OpOf<'keepDeliveries'>,
  recalled: Recalled,
): number[] {
  const { outlet: end, unacked } = channel
  const kept = new Map<number, { row: number; position: number; holder: number }>()
  const lost: number[] = []
  for (const claim of claims) {
    const consumer = end.consumers[claim.consumer] as Consumer
    const queue = queueOf(end, claim)
    const rows = recalled.get(queue)
    const given: number[] = []
    for (const [index, id] of claim.ids.entries()) {
      const position = claim.positions[index] as number
      const row = rows?.get(position)
      rows?.delete(position)
      if (row === undefined) lost.push(id)
      else {
        kept.set(id, { row, position, holder: consumer.slot })
        given.push(row)
      }
    }
    queue?.giveAgain(consumer, given)
  }
  for (const [id, { row, position, holder }] of [...kept].sort(([a], [b]) => a - b)) {
    if (id < unacked.next) continue
    unacked.next = id
    unacked.push(row, position, holder)
  }
  unacked.next = Math.max(unacked.next, lastId + 1)
  return lost
}
