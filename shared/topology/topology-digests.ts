// The digests by which a new link between two shards leaves out all that both have.

import { hash } from 'node:crypto'
import { BucketDigests } from './bucket-digests.ts'
import { QueueDigests } from './queue-digests.ts'

export class TopologyDigests {
  readonly queues: QueueDigests
  readonly buckets: BucketDigests

  /** All nodes need the same secret. */
  constructor(secret: string) {
    const key = hash('sha256', `queue digests ${secret}`, 'base64')
    this.queues = new QueueDigests(key)
    this.buckets = new BucketDigests(key)
  }
}
