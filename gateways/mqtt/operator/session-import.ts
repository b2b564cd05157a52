// Stores a session that comes from another broker, as its client would have left it here.

import type { Refusal } from '../../../shared/errors.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import type { SessionState } from '../../host/mqtt-state.ts'
import type { GatewayHost } from '../../host/protocol.ts'
import { isOwnTopic, sessionQueue, sharedParts } from '../mapping/topic.ts'
import type { AbsentClient } from '../session/absent-client.ts'
import { bindQueue, declareQueue } from '../session/queue-requests.ts'
import type { SessionRecord } from '../session/session-record.ts'
import { forEver } from '../session/session-record.ts'
import { SessionRows } from '../session/session-rows.ts'
import type { Subscription } from '../session/subscription.ts'
import type { MqttThread } from '../session/thread.ts'
import { ask } from './asking.ts'

type Refused = { readonly error?: Refusal | undefined }

/** Nobody else may work on the session meanwhile. The messages that it has here stay. */
export async function importSession(
  host: GatewayHost,
  { sessionEnds, store }: MqttThread,
  client: AbsentClient,
  state: SessionState,
): Promise<Refusal | undefined> {
  const { bus, name, session, settings } = client
  const rows = new SessionRows(store, bus.vhostId, session)
  const [earlier, before] = await Promise.all([
    ask<SessionRecord | undefined>(host, (done) => rows.load(done)),
    ask<readonly Subscription[]>(host, (done) => rows.loadSubscriptions(done)),
  ])
  const wanted = state.subscriptions.flatMap((each): Subscription | [] => {
    const shared = sharedParts(each.name)
    if (shared === 'malformed') return []
    return { ...each, shared, filter: shared?.filter ?? each.name, retainHandling: 0 }
  })
  const [bound, wereBound] = [queuedFilters(wanted), queuedFilters(before)]
  const hasQueue = state.hasQueue || bound.size > 0 || earlier?.queue === true
  const queue = sessionQueue(session)
  if (hasQueue) {
    const answers = await Promise.all([
      ask<Refused>(host, (done) =>
        declareQueue(client, queue, true, settings.durableQueueType, done),
      ),
      ...[...bound.union(wereBound)].map((filter) =>
        ask<Refused>(host, (done) =>
          bindQueue(client, bound.has(filter) ? 'queueBind' : 'queueUnbind', queue, filter, done),
        ),
      ),
    ])
    const refusal = answers.find(({ error }) => error !== undefined)?.error
    if (refusal !== undefined) return refusal
  }
  const names = new Set(wanted.map((each) => each.name))
  await Promise.all([
    ...wanted.map((each) => ask(host, (done) => rows.saveSubscription(each, done))),
    ...before
      .filter((each) => !names.has(each.name))
      .map((each) => ask(host, (done) => rows.removeSubscription(each.name, done))),
  ])
  const { leftAt } = state
  const expirySeconds = Math.min(state.expirySeconds, settings.sessionExpirySecondsMax, forEver)
  const endAt = leftAt === 0 || expirySeconds === forEver ? 0 : leftAt + expirySeconds * 1000
  const owner = { ...name, connection: bus.slot, session, vhostId: bus.vhostId }
  sessionEnds.cancelEnd(owner, earlier?.endAt ?? 0)
  if (endAt > 0) sessionEnds.addEnd(owner, endAt)
  const blank = { user: nodeUser, vhost: name.vhost, sentTo: 0, received: false, given: [] }
  const queues = { queue: hasQueue, mayHaveQueue: hasQueue || earlier?.mayHaveQueue === true }
  await ask(host, (done) =>
    rows.save({ ...blank, ...earlier, ...queues, expirySeconds, leftAt, endAt }, done),
  )
  return undefined
}

function queuedFilters(subscriptions: readonly Subscription[]): Set<string> {
  return new Set(
    subscriptions
      .filter(({ name, qos, shared }) => qos > 0 && shared === undefined && !isOwnTopic(name))
      .map(({ filter }) => filter),
  )
}
