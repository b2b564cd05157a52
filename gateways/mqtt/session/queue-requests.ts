// Requests to the shards about a client's queues and permissions.

import type { Answer, RequestName } from '../../../shared/bus/replies.ts'
import type { Refusal } from '../../../shared/errors.ts'
import { expiryMsMax } from '../../../shared/message/expiration.ts'
import { givenQueues, receivedQueues } from '../../../shared/message/mqtt-qos2-queues.ts'
import { topicFilterArgument, topicToRoutingKey } from '../../../shared/message/native-part.ts'
import type { FieldEntry } from '../../../shared/message/value.ts'
import { longField, textField } from '../../../shared/message/value.ts'
import { registryShard } from '../../../shared/placement.ts'
import type { BusConnection } from '../../bus/bus-connection.ts'
import { sessionQueue } from '../mapping/topic.ts'
import { keysToPermit } from '../mapping/topic-head.ts'
import type { Client } from './client.ts'
import type { SessionRecord } from './session-record.ts'

type Done<K extends RequestName> = (answer: Answer<K>) => void
type Requester = Pick<Client, 'bus' | 'settings'>

/**
 * Declares a queue for a client's subscriptions. If the session ends with its connection, the queue
 * is exclusive and is deleted with it. Otherwise it expires when it was not used for the longest
 * time that a session may last. The expiry of the session itself is not used here, since each
 * connection can change it; session-ends.ts watches it.
 */
export function declareQueue(
  client: Requester,
  name: string,
  durable: boolean,
  type: 'classic' | 'quorum',
  done: Done<'queueDeclare'>,
): void {
  const { bus } = client
  const { sessionExpirySecondsMax: max } = client.settings
  const args: FieldEntry[] = []
  if (durable && max * 1000 <= expiryMsMax)
    args.push(['x-expires', longField(Math.max(1, max) * 1000)])
  if (durable) args.push(['x-queue-type', textField(type)])
  const op = {
    op: 'queueDeclare',
    connection: bus.slot,
    queue: name,
    passive: false,
    durable: true,
    exclusive: !durable,
    autoDelete: false,
    arguments: args,
  } as const
  bus.requestMeanwhile(registryShard, op, (answer) => {
    // A queue that was declared under other settings stays as it is.
    if (answer.error?.reason !== 'precondition') done(answer)
    else bus.requestMeanwhile(registryShard, { ...op, passive: true }, done)
  })
}

/** Binds a queue to a topic filter of MQTT, or unbinds it. */
export function bindQueue(
  client: Requester,
  bind: 'queueBind' | 'queueUnbind',
  queue: string,
  filter: string,
  done: Done<'queueBind' | 'queueUnbind'>,
): void {
  const { bus, settings } = client
  const op = {
    op: bind,
    connection: bus.slot,
    queue,
    exchange: settings.exchange,
    routingKey: topicToRoutingKey(filter),
    arguments: [[topicFilterArgument, textField(filter)]],
  } as const
  bus.requestMeanwhile(registryShard, op, done)
}

export function deleteQueue(
  bus: BusConnection,
  queue: string,
  ifUnused: boolean,
  done: Done<'queueDelete'>,
): void {
  const op = { op: 'queueDelete', connection: bus.slot, queue, ifUnused, ifEmpty: false } as const
  bus.requestMeanwhile(registryShard, op, done)
}

/** Deletes the queues of a session that has ended. `done` gets a refusal if the disk was too full for that. */
export function deleteSessionQueues(
  bus: BusConnection,
  session: string,
  record: SessionRecord,
  done: (refusal?: Refusal) => void,
): void {
  const { shardCount } = bus.port
  const queues: string[] = []
  if (record.queue || record.mayHaveQueue) queues.push(sessionQueue(session))
  if (record.received) queues.push(...receivedQueues(bus.vhost, session, shardCount))
  const given = givenQueues(bus.vhost, session, shardCount)
  for (const shard of record.given) queues.push(given[shard] ?? '')
  const goOn = (): void => {
    const queue = queues.pop()
    if (queue === undefined) done()
    else
      deleteQueue(bus, queue, false, ({ error }) =>
        error?.reason === 'diskFull' ? done(error) : goOn(),
      )
  }
  goOn()
}

/**
 * Asks whether a client may publish to a topic. `every` says that it may publish to all others too.
 */
export function mayPublish(
  client: Client,
  topic: string,
  done: (allowed: boolean, every: boolean) => void,
): void {
  const { bus, settings } = client
  const { exchange } = settings
  const op = {
    op: 'checkAccess',
    connection: bus.slot,
    questions: [
      { kind: 'exchange', name: exchange, access: 'write' },
      ...keysToPermit(topic).map(
        (key) => ({ kind: 'topic', exchange, key, access: 'write' }) as const,
      ),
      { kind: 'every topic', exchange },
    ],
  } as const
  bus.requestMeanwhile(registryShard, op, (reply) => {
    if (reply.error !== undefined) return done(false, false)
    const allowed = reply.refused.slice(0, -1).every((refusal) => refusal === null)
    done(allowed, allowed && reply.refused.at(-1) === null)
  })
}
