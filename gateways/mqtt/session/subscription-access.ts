// The permissions that subscriptions need.

import type { AccessQuestion } from '../../../shared/bus/control.ts'
import type { Reason, Refusal } from '../../../shared/errors.ts'
import { topicToRoutingKey } from '../../../shared/message/native-part.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { Access } from '../../../shared/topology/rights.ts'
import { directQueue, isOwnTopic, sessionQueue, sharedQueue } from '../mapping/topic.ts'
import type { Client } from './client.ts'
import { readRetained } from './retained-store.ts'
import { inBatches } from './sequence.ts'
import type { SentRetained, SessionRecord } from './session-record.ts'
import type { SessionRows } from './session-rows.ts'
import { isOfUser } from './session-user.ts'
import type { Subscription } from './subscription.ts'

/** Whether the gateway thread gets the messages from the bus, without a queue. */
export function isDirect({ filter, qos, shared }: Subscription): boolean {
  return shared === undefined && qos === 0 && !isOwnTopic(filter)
}

export function questionsFor(client: Client, subscription: Subscription): AccessQuestion[] {
  const { filter, qos, shared } = subscription
  const reading = questionsToRead(client, filter)
  // The broker's own topics pass through no queue.
  if (isOwnTopic(subscription.name)) return reading
  const ofSession = qos > 0 ? sessionQueue(client.session) : directQueue(client.session)
  const name = shared === undefined ? ofSession : sharedQueue(shared)
  return [
    { kind: 'queue', name, access: 'configure' },
    { kind: 'queue', name, access: 'write' },
    { kind: 'queue', name, access: 'read' },
    ...reading,
  ]
}

function questionsToRead({ settings: { exchange } }: Client, filter: string): AccessQuestion[] {
  return [
    { kind: 'exchange', name: exchange, access: 'read' },
    { kind: 'topic', exchange, key: topicToRoutingKey(filter), access: 'read' },
  ]
}

/** Asks for permissions. `done` gets nothing if the client has them all. With `onlyReason`, other refusals do not count. */
export function firstRefusal(
  { bus }: Client,
  questions: readonly AccessQuestion[],
  done: (refusal?: Refusal) => void,
  onlyReason?: Reason,
): void {
  const counts = (each: Refusal | null): each is Refusal =>
    each !== null && (onlyReason === undefined || each.reason === onlyReason)
  bus.request(registryShard, { op: 'checkAccess', connection: bus.slot, questions }, (reply) =>
    done(reply.error ?? reply.refused.find(counts)),
  )
}

/**
 * Finds out whether a client may resume a session, which anybody can ask for who knows its client id. Every user has
 * to be allowed to read all that the session has subscribed to. One other than the last also needs the configure
 * permissions for its queues, since it can then end the session.
 */
export function checkResume(
  client: Client,
  rows: SessionRows,
  subscriptions: readonly Subscription[],
  record: SessionRecord,
  done: (refusal?: Refusal) => void,
): void {
  if (isOfUser(client.bus, record)) return checkStillReadable(client, subscriptions, done)
  const accesses = ['configure', 'read'] as const
  const checkRest = (queueRefusal?: Refusal): void => {
    if (queueRefusal !== undefined) return done(queueRefusal)
    checkAll(client, subscriptions, asking(client, accesses), (refusal) => {
      if (refusal !== undefined) done(refusal)
      else rows.loadSent((sent) => checkSent(client, sent, done))
    })
  }
  if (!record.queue && !record.mayHaveQueue) return checkRest()
  // The queue keeps its messages after the last subscription has ended.
  const name = sessionQueue(client.session)
  firstRefusal(
    client,
    accesses.map((access) => ({ kind: 'queue', name, access })),
    checkRest,
  )
}

/** Finds out whether the user has lost a permission that it needs to keep its subscriptions. */
export function checkStillReadable(
  client: Client,
  subscriptions: readonly Subscription[],
  done: (refusal?: Refusal) => void,
): void {
  // A missing exchange or a lack of memory stops only new subscriptions.
  checkAll(client, subscriptions, asking(client, ['read'], 'access'), done)
}

/** Retained messages that are not acknowledged are sent again, also if their subscription has ended. */
function checkSent(
  client: Client,
  sent: readonly SentRetained[],
  done: (refusal?: Refusal) => void,
): void {
  if (client.bus.closed) return
  const topics = sent.flatMap(({ message }) => (message && readRetained(message)?.topic) ?? [])
  if (topics.length === 0) done()
  else
    firstRefusal(
      client,
      topics.flatMap((topic) => questionsToRead(client, topic)),
      done,
    )
}

/** Finds out whether a client may end the subscriptions of another user, which is like deleting their queues. */
export function checkDiscard(
  client: Client,
  subscriptions: readonly Subscription[],
  done: (refusal?: Refusal) => void,
): void {
  checkAll(client, subscriptions, asking(client, ['configure']), done)
}

type BatchCheck = (batch: readonly Subscription[], done: (refusal?: Refusal) => void) => void

/** Asks for those permissions of subscriptions that are among `accesses`. */
function asking(client: Client, accesses: readonly Access[], onlyReason?: Reason): BatchCheck {
  const isNeeded = (each: AccessQuestion): boolean =>
    'access' in each && accesses.includes(each.access)
  return (batch, done) => {
    const questions = batch.flatMap((each) => questionsFor(client, each)).filter(isNeeded)
    firstRefusal(client, questions, done, onlyReason)
  }
}

function checkAll(
  client: Client,
  subscriptions: readonly Subscription[],
  ask: BatchCheck,
  done: (refusal?: Refusal) => void,
): void {
  const check = (batch: readonly Subscription[], next: () => void): void => {
    if (client.bus.closed) return
    ask(batch, (refusal) => {
      if (refusal === undefined) next()
      else done(refusal)
    })
  }
  inBatches(client, subscriptions, check, done)
}
