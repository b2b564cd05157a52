// The queues of a shard, by their ids. A declared queue is loaded when it is first needed: a node may have
// a hundred thousand that nobody uses, and each would cost memory, and time at every start.

import type { Queue } from '../../model/queue/queue.ts'
import { QueueSeals } from './queue-seals.ts'

export class QueueTable {
  /** Loads the queue with this id, if the shard has one that is not loaded. QueueFactory sets it. */
  load: (id: number) => Queue | undefined = () => undefined
  /** A queue that is not here has neither messages nor consumers. */
  readonly loaded: Map<number, Queue> = new Map()
  readonly seals: QueueSeals = new QueueSeals(this.loaded)

  // HOT: once per message from another shard
  get(id: number): Queue | undefined {
    return this.loaded.get(id) ?? this.load(id)
  }
}

/** Reply queues have the ids from -1 down to this one. The subscriptions of gateways have those below it. */
export const replyIdMin = -0x40000000
