// Reads streams on a leader, for the nodes that cannot read them from a replica of their own. A thread does that,
// since the main one carries all messages and pings. It is started when it is first needed.

import { extname } from 'node:path'
import { Worker } from 'node:worker_threads'
import { pack } from '../../../shared/bus/control.ts'
import type { BatchAnswer } from '../../../shared/stream/chunk-batch.ts'
import type { BatchJob } from '../../store/streams/batch-service.ts'

export class BatchReader {
  private worker: Worker | undefined
  /** The thread answers in this order. */
  private readonly waiting: ((answer: Uint8Array) => void)[] = []

  /** `done` gets the msgpack of a BatchAnswer. */
  read(job: BatchJob, done: (answer: Uint8Array) => void): void {
    this.waiting.push(done)
    try {
      this.worker ??= this.start()
      this.worker.postMessage(job)
    } catch (error) {
      this.fail(error as Error)
    }
  }

  private start(): Worker {
    const url = new URL(
      `../../store/streams/stream-reader-worker${extname(import.meta.url)}`,
      import.meta.url,
    )
    const worker = new Worker(url, { name: 'stream batches' })
      .on('message', (answer: Uint8Array) => this.waiting.shift()?.(answer))
      .on('error', (error: Error) => {
        worker.removeAllListeners('message')
        this.fail(error)
      })
    worker.unref()
    return worker
  }

  /** The readers log the cause, and ask again. */
  private fail({ message }: Error): void {
    this.worker = undefined
    const answer = pack({ failure: `the leader cannot read: ${message}` } satisfies BatchAnswer)
    for (const done of this.waiting.splice(0)) done(answer)
  }
}
