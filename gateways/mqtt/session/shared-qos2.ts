// Takes over QoS 2 messages of shared subscriptions. A message that was sent to one member belongs
// to it, even while it is away [MQTT-4.8.2-4], and must not go to another when its session ends
// [MQTT-4.8.2-5]. So a session that outlives its connection moves such a message before it is sent:
// from the queue of the shared subscription into a queue of its own on the same shard, in one
// commit of the log.

import { Outcome } from '../../../shared/bus/wire.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { givenQueues } from '../../../shared/message/mqtt-qos2-queues.ts'
import { Reason } from '../codec/constants.ts'
import type { Client } from './client.ts'
import { declareQueue } from './queue-requests.ts'

/** Who consumes the session's queues. */
export interface SharedQos2Owner {
  consumeGiven(queue: string, shard: number, done: (error: Refusal | undefined) => void): void
  /**
   * The session has such a queue on this shard from now on. `done` is called when that is on disk.
   */
  onGiven(shard: number, done: () => void): void
}

interface Delivery {
  readonly shard: number
  readonly deliveryId: number
}

/** How many messages a member may have taken over and not completed. */
const uncompletedMax = 20
const noQueues: readonly string[] = []

export class SharedQos2 {
  private readonly client: Client
  private readonly owner: SharedQos2Owner
  /** Names of the queues, by shard. Empty until the first one is needed. */
  private queues: readonly string[]
  /** Shards whose queue is declared and consumed. */
  private readonly opened: number[]
  /** Deliveries that are still to be taken over. */
  private readonly waiting: Delivery[]
  /** Counts the transfers under way, and the unsettled deliveries from the session's queues. */
  private uncompleted: number
  /** By shard: how many messages wait in the session's queue, and the transfer whose reply said so. */
  private readonly queued: ({ count: number; readonly last: Delivery } | undefined)[] = []

  constructor(client: Client, owner: SharedQos2Owner) {
    this.client = client
    this.owner = owner
    this.queues = noQueues
    this.opened = []
    this.waiting = []
    this.uncompleted = 0
  }

  get isInUse(): boolean {
    return this.queues.length > 0
  }

  /** Whether only messages that wait in the session's queues keep others from being taken over. */
  get isHeldUp(): boolean {
    return this.waiting.length > 0 && this.uncompleted < uncompletedMax
  }

  /**
   * A queue may drop messages without telling the gateway, so a member that is held up asks at each
   * tick. It repeats the last transfer, which moves nothing and is answered with the new count.
   */
  recount(): void {
    if (!this.isHeldUp) return
    for (const queued of this.queued) {
      if (queued === undefined || queued.count === 0) continue
      this.uncompleted++
      this.transfer(queued.last)
    }
  }

  /** Declares the session's queue on `shard`, for a shared subscription whose queue is there. */
  prepare(shard: number, done: (error: Refusal | undefined) => void): void {
    const { client } = this
    if (this.opened.includes(shard)) return done(undefined)
    if (this.queues.length === 0) {
      this.queues = givenQueues(client.bus.vhost, client.session, client.bus.port.shardCount)
    }
    const queue = this.queues[shard] as string
    declareQueue(client, queue, true, 'classic', ({ error }) => {
      if (error?.reason === 'down')
        return client.owner.disconnect(Reason.implementationSpecific, error.text)
      if (error !== undefined) return done(error)
      this.opened.push(shard)
      this.owner.onGiven(shard, () => {
        this.owner.consumeGiven(queue, shard, (refusal) => {
          // Without deliveries, the messages that the member takes over would reach nobody.
          if (refusal === undefined) done(undefined)
          else client.owner.disconnect(Reason.notAuthorized, 'may not read its session’s queue')
        })
      })
    })
  }

  /** Takes over a delivery as soon as the client has completed enough others. */
  take(shard: number, deliveryId: number): void {
    this.waiting.push({ shard, deliveryId })
    this.goOn()
  }

  /** A message that was taken over has come from the session's queue. */
  onDelivered(shard: number): void {
    const queued = this.queued[shard]
    if (queued !== undefined && queued.count > 0) queued.count--
    this.uncompleted++
  }

  /** Such a message is settled, whether it was sent or not, or a transfer has ended. */
  onCompleted(): void {
    this.uncompleted = Math.max(0, this.uncompleted - 1)
    this.goOn()
  }

  private goOn(): void {
    let queuedCount = 0
    for (const queued of this.queued) queuedCount += queued?.count ?? 0
    while (this.uncompleted + queuedCount < uncompletedMax) {
      const next = this.waiting.shift()
      if (next === undefined) return
      this.uncompleted++
      this.transfer(next)
    }
  }

  private transfer({ shard, deliveryId }: Delivery): void {
    const { client } = this
    const queue = this.queues[shard] as string
    const channel = client.busChannel().slot
    const op = { op: 'transfer', channel, deliveryId, queue } as const
    client.bus.requestMeanwhile(shard, op, (reply) => {
      if (!client.live) return
      if (reply.error !== undefined) client.settle(shard, deliveryId, Outcome.requeue)
      else if (!reply.moved) return this.transfer({ shard, deliveryId })
      const count = reply.error === undefined ? reply.ready : 0
      this.queued[shard] = count > 0 ? { count, last: { shard, deliveryId } } : undefined
      this.onCompleted()
    })
  }
}
