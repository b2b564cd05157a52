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
import type { DemandWatch } from '../runtime/demand-watch.ts'
import type { LinkTask } from '../runtime/link.ts'
import { OnDemandSource } from '../runtime/on-demand-source.ts'
import { removeUserId, routeTo } from '../runtime/transforms.ts'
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
