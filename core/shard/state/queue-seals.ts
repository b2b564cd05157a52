// The registry deletes a queue some time after its shard has found it empty or unused. A seal keeps that
// true meanwhile: the queue refuses messages, or consumers, until the registry lifts the seal.
//
// Seals are not stored. In a cluster, the registry begins each link to a shard with the seals that it relies
// on. So a new leader of the queue gets them, and those of a registry that has died end.

import { MessageQueue } from '../../model/queue/message-queue.ts'
import type { Queue } from '../../model/queue/queue.ts'
import { StreamQueue } from '../../model/stream/stream-queue.ts'
import type { QueueSeal, QueueStats } from '../../model/topology/decision.ts'
import { RecentMap } from './recent-map.ts'

/** A deleted queue is remembered only for the messages that were on their way to it. */
const rememberedMax = 10_000

/** Whether the shard sets the seal if the queue has these counts. */
export function isGranted({ ifEmpty, ifUnused }: QueueSeal, stats: QueueStats): boolean {
  if (stats.change !== undefined || stats.isDown) return false
  return !(ifEmpty && stats.messages > 0) && !(ifUnused && stats.consumers > 0)
}

function refusesMessages({ ifEmpty, ifMarked }: QueueSeal): boolean {
  return ifEmpty || ifMarked?.withLater === false
}

export class QueueSeals {
  /** Rises with each new link to the registry. */
  generation = 0
  private readonly loaded: ReadonlyMap<number, Queue>
  /** Several clients may delete a queue at once. */
  private readonly byQueue: Map<number, QueueSeal[]> = new Map()
  private readonly foundEmpty: RecentMap<true> = new RecentMap(rememberedMax)

  constructor(loaded: ReadonlyMap<number, Queue>) {
    this.loaded = loaded
  }

  set(seal: QueueSeal): void {
    this.update(seal.queue, [...this.of(seal.queue), seal])
    if (refusesMessages(seal)) this.foundEmpty.set(String(seal.queue), true)
  }

  lift({ id, queue }: QueueSeal): void {
    const others = this.of(queue).filter((seal) => seal.id !== id)
    this.update(queue, others)
  }

  replaceAll(seals: readonly QueueSeal[]): void {
    this.generation++
    for (const queue of this.byQueue.keys()) this.update(queue, [])
    for (const seal of seals) this.set(seal)
  }

  refusesConsumers(queue: number): boolean {
    return this.of(queue).some(({ ifUnused }) => ifUnused)
  }

  /** Whether a deletion has recently relied on the queue being empty, or having no further messages. */
  wasFoundEmpty(queue: number): boolean {
    return this.foundEmpty.has(String(queue))
  }

  /** Tells a queue whether it is sealed. That is also needed when it is loaded. */
  applyTo(queue: Queue | undefined): void {
    if (queue instanceof MessageQueue || queue instanceof StreamQueue)
      queue.setSealed(this.of(queue.id).some(refusesMessages))
  }

  private of(queue: number): readonly QueueSeal[] {
    return this.byQueue.get(queue) ?? []
  }

  private update(queue: number, seals: QueueSeal[]): void {
    if (seals.length === 0) this.byQueue.delete(queue)
    else this.byQueue.set(queue, seals)
    this.applyTo(this.loaded.get(queue))
  }
}
