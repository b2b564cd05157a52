// What a gateway knows about queues that are not on the shard which their name gives. A cluster with several
// leaders puts such queues on the node of their client (core/model/topology/queue-locator.ts).
//
// An entry may be missing or out of date. That costs a detour, but is never wrong: any shard forwards a message,
// and it answers a request for another shard's queue with the event `queuePlaced` and a refusal `isElsewhere`.

import { placeQueue } from '../placement.ts'

const entriesMax = 50_000

export class QueuePlaces {
  private readonly shardCount: number
  /** By vhost and name, with a zero between them. */
  private readonly shards: Map<string, number> = new Map()

  constructor(shardCount: number) {
    this.shardCount = shardCount
  }

  shardOf(vhost: string, queue: string): number {
    const known = this.shards.size === 0 ? undefined : this.shards.get(`${vhost}\0${queue}`)
    return known ?? placeQueue(vhost, queue, this.shardCount)
  }

  learn(vhost: string, queue: string, shard: number): void {
    // Nobody says when a queue is deleted. Those that are still used will be learned again.
    if (this.shards.size >= entriesMax) this.shards.clear()
    this.shards.set(`${vhost}\0${queue}`, shard)
  }
}
