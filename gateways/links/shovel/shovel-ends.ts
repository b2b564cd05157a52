// Opens the ends of a shovel, each by its protocol.

import { ReplyCode } from '../../../shared/errors.ts'
import { shovelDefaultVhost } from '../../../shared/links/parameters.ts'
import type {
  QueueEnd,
  ShovelDefinition,
  ShovelDestination,
  ShovelSource,
} from '../../../shared/links/shovel.ts'
import type { LinkUri } from '../../../shared/links/uri.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, longField, textOf } from '../../../shared/message/value.ts'
import { openAmqp10Destination } from '../ends/amqp10/destination.ts'
import { openAmqp10Source } from '../ends/amqp10/source.ts'
import type { BrokerClient, Declared } from '../ends/broker-client.ts'
import { declareIfMissing, durableQueue, unlessRefused } from '../ends/broker-client.ts'
import { connectBroker } from '../ends/connect.ts'
import { openWebhook } from '../ends/http/destination.ts'
import type { Attempt } from '../runtime/attempt.ts'
import type { Destination, Source } from '../runtime/ends.ts'
import { sectionEdits } from './section-edits.ts'
import { maySkip, withPlace, withStart } from './stream-place.ts'
import type { StreamProgress } from './stream-progress.ts'

export interface OpenedSource {
  readonly source: Source
  /** How many messages wait there, if the protocol tells. */
  readonly messages: number
}

export async function openSource(
  attempt: Attempt,
  { ackMode, destination, prefetch, source: end }: ShovelDefinition,
  uri: LinkUri,
  vhost: string | undefined,
  name: string,
  progress: StreamProgress,
): Promise<OpenedSource> {
  const names = [name, vhost, uri.shown, uri.user, uri.query.get('hostname')]
  if (end.protocol === 'amqp10') {
    const { address } = end
    const source = await progress.open(attempt, [...names, address], (offset, onRefused) =>
      openAmqp10Source(attempt, uri, { address, ackMode, prefetch, offset, onRefused }),
    )
    return { source, messages: 0 }
  }
  const client = await connectBroker(attempt, uri, shovelDefaultVhost)
  const { messages, queue } =
    end.queue === undefined
      ? await subscribeToExchange(client, end)
      : await prepareQueue(attempt, client, end, end.queue)
  const tag = end.consumerTag ?? `shovel-${name.slice(0, 80)}`
  // A webhook holds its messages while it retries, which can take longer than any consumer timeout.
  const patience: FieldTable =
    destination.protocol === 'http' && uri.host === '' ? [['x-consumer-timeout', longField(0)]] : []
  // Shovels of other brokers may have the same name, and read the same stream.
  const identity = [uri.host === '' ? '' : attempt.host.settings.cluster_name, vhost, name]
  const { isWarren } = client
  const args = isWarren ? withPlace(end.consumerArguments, identity) : end.consumerArguments
  const open = (offset?: number, onRefused?: (text: string) => void): Promise<Source> => {
    const table = [...withStart(args, offset), ...patience]
    return client.openSource({ queue, tag, prefetch, ackMode, arguments: table, onRefused })
  }
  const isFollowed = end.queue !== undefined && maySkip(args, isWarren)
  const source = await (isFollowed ? progress.open(attempt, [...names, queue], open) : open())
  return { source, messages }
}

/** `origin` describes the shovel, for forward headers. */
export async function openDestination(
  attempt: Attempt,
  definition: ShovelDefinition,
  uri: LinkUri,
  origin: FieldTable,
): Promise<Destination> {
  const { ackMode, destination: end } = definition
  if (end.protocol === 'http')
    return openWebhook(attempt, end, textOf(fieldOf(origin, 'shovel-name')) ?? '')
  if (end.protocol === 'amqp10') {
    const edit = sectionEdits(definition, end, origin, attempt.host)
    return openAmqp10Destination(attempt, uri, { address: end.address, ackMode, edit })
  }
  const client = await connectBroker(attempt, uri, shovelDefaultVhost)
  if (end.queue !== undefined) await prepareQueue(attempt, client, end, end.queue)
  else if (end.exchange) await checkExchange(client, end.exchange)
  return client.openDestination({ ackMode, queue: end.queue })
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

/** The queue is exclusive, so it goes with the connection. */
async function subscribeToExchange(
  client: BrokerClient,
  { exchange = '', routingKey = '' }: QueueEnd,
): Promise<Declared> {
  const declared = await client.declare({
    ...durableQueue('', []),
    durable: false,
    exclusive: true,
  })
  const { queue } = declared
  await client.declare({ op: 'queueBind', queue, exchange, routingKey, arguments: [] })
  return declared
}
