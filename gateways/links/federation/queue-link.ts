// The link of a federated queue. It consumes from the upstream queue while consumers here are idle. Its
// consumer has a low priority, so it gets only what the upstream's own consumers have no room for.

import { defaultPrefetch } from '../../../shared/links/keys.ts'
import type { UpstreamDefinition } from '../../../shared/links/upstream.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { longField } from '../../../shared/message/value.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { declareIfMissing, durableQueue } from '../ends/broker-client.ts'
import { connectBroker, UriRotation } from '../ends/connect.ts'
import { connectLocal } from '../ends/local/client.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { MessageSink, Settlement, Source } from '../runtime/ends.ts'
import type { LinkTask } from '../runtime/link.ts'
import { removeUserId, routeTo } from '../runtime/transforms.ts'
import type { DemandListener, DemandWatch } from './demand-watch.ts'
import { addQueueHop } from './received-from.ts'

const lowPriority: FieldTable = [['x-priority', longField(-1)]]

export function queueLink(
  queue: QueueRecord,
  upstream: UpstreamDefinition,
  defaultTag: string,
  demand: DemandWatch,
): LinkTask {
  const { ackMode, consumerTag: tag = defaultTag, prefetch, queue: name = queue.name } = upstream
  const { autoDelete, durable, vhost } = queue
  const uris = new UriRotation(upstream.uris)
  return {
    reconnectDelayMs: upstream.reconnectDelayMs,
    describe: () => ({ uri: uris.current().shown, consumer_tag: tag }),
    async open(attempt) {
      const here = await connectLocal(attempt, vhost.name)
      const consumer = await uris.open(async (uri) => {
        const there = await connectBroker(attempt, uri, vhost.name)
        await declareIfMissing(there, {
          ...durableQueue(name, queue.arguments),
          durable,
          autoDelete,
        })
        return there.openSource({ queue: name, tag, prefetch, ackMode, arguments: lowPriority })
      })
      const destination = await here.openDestination({ ackMode, queue: queue.name })
      const source = new OnDemandSource(attempt, queue, consumer, prefetch || defaultPrefetch)
      demand.add(source)
      attempt.defer(() => demand.remove(source))
      attempt.forward(source, destination, {
        ackMode,
        transforms: [
          ...(upstream.trustsUserId ? [] : [removeUserId]),
          addQueueHop(uris.current().shown, name),
          routeTo('', queue.name),
        ],
        onProgress: () => demand.onProgress(source),
      })
    },
  }
}

/** Consumers that keep up are busy for moments too. Only after this time the link stops consuming. */
const busyMsMax = 50

/** A source that consumes only while the federated queue has a use for messages. */
class OnDemandSource implements Source, DemandListener {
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
