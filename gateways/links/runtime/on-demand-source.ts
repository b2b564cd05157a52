// A source that consumes only while the queue that it is for has a use for messages.

import type { QueueRecord } from '../../../shared/topology/records.ts'
import type { Attempt } from './attempt.ts'
import type { DemandListener } from './demand-watch.ts'
import type { MessageSink, Settlement, Source } from './ends.ts'

/** Consumers that keep up are busy for moments too. Only after this time the link stops consuming. */
const busyMsMax = 50

export class OnDemandSource implements Source, DemandListener {
  readonly queue: QueueRecord
  private readonly attempt: Attempt
  private readonly consumer: Source
  private readonly backlogMax: number
  private sink: MessageSink | undefined
  private isConsuming = false
  private idleAt = 0

  constructor(attempt: Attempt, queue: QueueRecord, consumer: Source, backlogMax: number) {
    this.attempt = attempt
    this.queue = queue
    this.consumer = consumer
    this.backlogMax = backlogMax
  }

  start(sink: MessageSink): void {
    this.sink = sink
  }

  stop(): void {
    if (this.isConsuming) this.consumer.stop()
    this.isConsuming = false
  }

  settle(count: number, settlement: Settlement): void {
    this.consumer.settle(count, settlement)
  }

  setPaused(isPaused: boolean): void {
    this.consumer.setPaused(isPaused)
  }

  onDemand(demand: number): void {
    const { attempt, sink } = this
    if (sink === undefined || attempt.ending !== undefined) return
    const now = attempt.host.now()
    if (demand > 0) {
      this.idleAt = now
      if (!this.isConsuming) this.consumer.start(sink)
      this.isConsuming = true
    } else if (-demand >= this.backlogMax || now - this.idleAt > busyMsMax) this.stop()
  }
}
