// Opens the ends of a shovel, each by its protocol.

import { ReplyCode } from '../../../shared/errors.ts'
import type {
  QueueEnd,
  ShovelDefinition,
  ShovelDestination,
  ShovelSource,
} from '../../../shared/links/shovel.ts'
import { shovelDefaultVhost } from '../../../shared/links/shovel.ts'
import { circleText, hasSameEnds } from '../../../shared/links/shovel-safety.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, longField, textOf } from '../../../shared/message/value.ts'
import { openAmqp10Destination } from '../ends/amqp10/destination.ts'
import { openAmqp10Source } from '../ends/amqp10/source.ts'
import type { BrokerClient, Declared } from '../ends/broker-client.ts'
import {
  BrokerError,
  declareIfMissing,
  deleteQueue,
  durableQueue,
  temporaryQueue,
  unlessRefused,
} from '../ends/broker-client.ts'
import { connectBroker } from '../ends/connect.ts'
import type { RejectionGap } from '../ends/http/destination.ts'
import { openWebhook } from '../ends/http/destination.ts'
import type { Attempt } from '../runtime/attempt.ts'
import { FinalError } from '../runtime/attempt.ts'
import type { Destination, Source } from '../runtime/ends.ts'
import { lastingName } from '../runtime/lasting-name.ts'
import type { ExchangeSubscription } from './exchange-subscription.ts'
import { sectionEdits } from './section-edits.ts'
import { asResuming, maySkip, placeNameOf, withPlace, withStart } from './stream-place.ts'
import type { Listeners, StreamProgress } from './stream-progress.ts'

export interface OpenedSource {
  readonly source: Source
  /** How many messages wait there, if the protocol tells. */
  readonly messages: number
  /** Undefined for AMQP 1.0. */
  readonly client?: BrokerClient
}

/** What a shovel keeps from one attempt to the next, for its source. */
export interface SourceMemory {
  readonly vhost: string | undefined
  readonly name: string
  readonly progress: StreamProgress
  readonly subscription: ExchangeSubscription
}

export interface DestinationContext {
  /** Describes the shovel, for forward headers. */
  readonly origin: FieldTable
  readonly sourceClient: BrokerClient | undefined
  readonly gapOf: RejectionGap
  readonly onUnroutable: () => void
}

export async function openSource(
  attempt: Attempt,
  { ackMode, destination, prefetch, source: end }: ShovelDefinition,
  uri: LinkUri,
  { name, progress, subscription, vhost }: SourceMemory,
): Promise<OpenedSource> {
  const names = [name, vhost, uri.shown, uri.user, uri.query.get('hostname')]
  if (end.protocol === 'amqp10') {
    const { address } = end
    const source = await progress.open(attempt, [...names, address], (start, listeners) =>
      openAmqp10Source(attempt, uri, { address, ackMode, prefetch, start, ...listeners }),
    )
    return { source, messages: 0 }
  }
  const client = await connectBroker(attempt, uri, shovelDefaultVhost)
  const { messages, queue } =
    end.queue === undefined
      ? await subscription.open(attempt, client, uri, end)
      : await prepareQueue(attempt, client, end, end.queue)
  const tag = end.consumerTag ?? `shovel-${name.slice(0, 80)}`
  // A webhook holds its messages while it retries, which can take longer than any consumer timeout.
  const patience: FieldTable =
    destination.protocol === 'http' && uri.host === '' ? [['x-consumer-timeout', longField(0)]] : []
  // Shovels of other brokers may have the same name, and read the same stream.
  const identity = [uri.host === '' ? '' : await lastingName(attempt.host), vhost, name]
  const { isWarren } = client
  const args = isWarren ? withPlace(end.consumerArguments, identity) : end.consumerArguments
  const open = (table: FieldTable, listeners?: Listeners): Promise<Source> =>
    client.openSource({
      queue,
      tag,
      prefetch,
      ackMode,
      arguments: [...table, ...patience],
      ...listeners,
    })
  const placeName = isWarren ? placeNameOf(args) : undefined
  let source: Source
  if (end.queue !== undefined && placeName !== undefined)
    source = await progress.openNamed(attempt, placeName, (resumes, listeners) =>
      open(resumes ? asResuming(args) : args, listeners),
    )
  else if (end.queue !== undefined && maySkip(args))
    source = await progress.open(attempt, [...names, queue], (start, listeners) =>
      open(withStart(args, start), listeners),
    )
  else source = await open(args)
  return { source, messages, client }
}

export async function openDestination(
  attempt: Attempt,
  definition: ShovelDefinition,
  uri: LinkUri,
  { gapOf, onUnroutable, origin, sourceClient }: DestinationContext,
): Promise<Destination> {
  const { ackMode, destination: end } = definition
  if (end.protocol === 'http')
    return openWebhook(attempt, end, textOf(fieldOf(origin, 'shovel-name')) ?? '', gapOf)
  if (end.protocol === 'amqp10') {
    const edit = sectionEdits(definition, end, origin, attempt.host)
    return openAmqp10Destination(attempt, uri, { address: end.address, ackMode, edit })
  }
  const client = await connectBroker(attempt, uri, shovelDefaultVhost)
  if (sourceClient && hasSameEnds(definition) && (await isSameVhost(sourceClient, client)))
    throw new FinalError(circleText)
  if (end.queue !== undefined) await prepareQueue(attempt, client, end, end.queue)
  else if (end.exchange) await checkExchange(client, end.exchange)
  return client.openDestination({
    ackMode,
    queue: end.queue,
    ...(end.queue === undefined && { onUnroutable }),
  })
}

/** What status and forward headers say of an end, by the keys of the definition. */
export function describeEnd(
  side: 'src' | 'dest',
  end: ShovelSource | ShovelDestination,
  uri: LinkUri,
): Readonly<Record<string, string | undefined>> {
  const where = { [`${side}-uri`]: uri.shown }
  if (end.protocol === 'http') return where
  if (end.protocol === 'amqp10') return { ...where, [`${side}-address`]: end.address }
  return {
    ...where,
    [`${side}-queue`]: end.queue,
    [`${side}-exchange`]: end.exchange,
    [`${side}-exchange-key`]: end.routingKey,
  }
}

function prepareQueue(
  { host }: Attempt,
  client: BrokerClient,
  end: QueueEnd,
  name: string,
): Promise<Declared> {
  const queue = durableQueue(name, end.queueArguments)
  return (end.isPredeclared ?? host.settings['shovel.topology.predeclared'])
    ? client.declare({ ...queue, passive: true })
    : declareIfMissing(client, queue)
}

/** Otherwise each attempt would take messages and give them back, which counts towards a delivery limit. */
async function checkExchange(client: BrokerClient, exchange: string): Promise<void> {
  const ignored = {
    type: 'direct',
    durable: true,
    autoDelete: false,
    internal: false,
    arguments: [],
  }
  const check = client.declare({ op: 'exchangeDeclare', exchange, passive: true, ...ignored })
  // Some brokers want more permissions for this than for publishing.
  await unlessRefused(ReplyCode.ACCESS_REFUSED, check)
}

/**
 * Different URIs may lead to the same vhost, and different brokers may have the same name. But only within one vhost is
 * the exclusive queue of one connection locked for the other.
 */
async function isSameVhost(one: BrokerClient, other: BrokerClient): Promise<boolean> {
  if (one.site.vhost !== other.site.vhost || one.site.cluster !== other.site.cluster) return false
  const probe = await unlessRefused(ReplyCode.ACCESS_REFUSED, one.declare(temporaryQueue()))
  if (probe === undefined) return false
  const isLocked = await other.declare({ ...durableQueue(probe.queue, []), passive: true }).then(
    () => false,
    (error: unknown) => error instanceof BrokerError && error.code === ReplyCode.RESOURCE_LOCKED,
  )
  await deleteQueue(one, probe.queue)
  return isLocked
}
