// The link of a federated exchange. It consumes from a queue of its own at the upstream, which gets the
// messages that some binding here asks for, and publishes them to the exchange here.

import type { UpstreamDefinition } from '../../../shared/links/upstream.ts'
import type { ExchangeRecord } from '../../../shared/topology/records.ts'
import { UriRotation } from '../ends/connect.ts'
import { connectLocal } from '../ends/local/client.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { LinkTask } from '../runtime/link.ts'
import { keepRenewing } from '../runtime/renewal.ts'
import { removeUserId, routeTo } from '../runtime/transforms.ts'
import type { BindingWatch } from './binding-watch.ts'
import { addExchangeHop } from './received-from.ts'
import { watchSubscriptions } from './subscription-watch.ts'
import { UpstreamResources } from './upstream-resources.ts'

export function exchangeLink(
  exchange: ExchangeRecord,
  upstream: UpstreamDefinition,
  tag: string,
  bindings: BindingWatch,
): LinkTask {
  const { ackMode, maxHops, prefetch } = upstream
  const uris = new UriRotation(upstream.uris)

  /** Keeps what is declared at the upstream up to date, and deletes it when the link is removed. */
  const maintain = (attempt: Attempt, resources: UpstreamResources): void => {
    const update = coalesced(attempt, () => resources.updateBindings())
    keepRenewing(attempt, uris.current().shown, upstream.reconnectDelayMs, () => resources.renew())
    bindings.add(exchange, update)
    watchSubscriptions(attempt, exchange, (keys) => {
      resources.subscriptions = keys.map((routingKey) => ({ routingKey, arguments: [] }))
      update()
    })
    update()
    attempt.defer(async () => {
      bindings.remove(exchange, update)
      const isRemoved = attempt.ending === 'removed' || exchange.deleted
      if (isRemoved && !upstream.keepsQueue) await resources.delete()
    })
  }

  return {
    reconnectDelayMs: upstream.reconnectDelayMs,
    describe: () => ({ uri: uris.current().shown }),
    async open(attempt) {
      const here = await connectLocal(attempt, exchange.vhost.name)
      const resources = await uris.open((uri) =>
        UpstreamResources.declare({ attempt, exchange, upstream, uri }),
      )
      maintain(attempt, resources)
      const { client: there, queue } = resources
      const source = await there.openSource({ queue, tag, prefetch, ackMode, arguments: [] })
      const destination = await here.openDestination({ ackMode, queue: undefined })
      const sites = { from: there.site, to: here.site, maxHops }
      attempt.forward(source, destination, {
        ackMode,
        transforms: [
          ...(upstream.trustsUserId ? [] : [removeUserId]),
          addExchangeHop({ uri: uris.current().shown, exchange: resources.source, ...sites }),
          routeTo(exchange.name, undefined),
        ],
      })
    },
  }
}

/** Gives a function that starts `work`. All calls that come while it runs start it once more, afterwards. */
function coalesced(attempt: Attempt, work: () => Promise<void>): () => void {
  let last = Promise.resolve()
  let isQueued = false
  const run = async (): Promise<void> => {
    isQueued = false
    if (attempt.ending === undefined) await work()
  }
  return () => {
    if (isQueued) return
    isQueued = true
    last = last.then(run).catch((error: unknown) => attempt.fail(error))
  }
}
