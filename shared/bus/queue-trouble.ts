// What the shard of a queue knows beyond its counters, and problems are told by.

/** A consumer that has all the messages that it may have. */
export interface FullConsumer {
  readonly user: string
  /** The name of its connection. */
  readonly connection: string
  readonly unacked: number
  /** For how long it has got no message. */
  readonly idleMs: number
}

/** A dead letter that has come back to its queue again and again, as its header `x-death` tells. */
export interface DeathCircle {
  /** How often it has been rejected in that queue. */
  readonly rejections: number
  /** The other queues that it dies in on its way back, in their order. */
  readonly way: readonly string[]
  /** When it was last rejected, in milliseconds since 1970. */
  readonly at: number
}

export interface QueueTrouble {
  /** Of those that are full, the one that has got nothing for longest. */
  readonly fullConsumer?: FullConsumer | undefined
  /** The latest one. */
  readonly circle?: DeathCircle | undefined
}
