// The definition of a shovel: the value of a runtime parameter of the component `shovel`. The keys are
// RabbitMQ's, and docs/messaging/shovels.md explains them.

import { expirationFault } from '../message/expiration.ts'
import { tableToJson } from '../message/json-table.ts'
import type { BasicProperties } from '../message/properties.ts'
import type { FieldTable } from '../message/value.ts'
import type { AckMode } from './keys.ts'
import {
  DefinitionError,
  defaultPrefetch,
  Keys,
  missing,
  prefetchMax,
  readAckMode,
  readReconnectDelay,
} from './keys.ts'
import type { LinkUri } from './uri.ts'
import { readUris } from './uri.ts'
import type { WebhookEnd } from './webhook.ts'
import { readWebhook } from './webhook.ts'

/** The vhost of a shovel's URI that names none, as in RabbitMQ. */
export const shovelDefaultVhost = '/'

export interface ShovelDefinition {
  readonly source: ShovelSource
  readonly destination: ShovelDestination
  readonly ackMode: AckMode
  readonly prefetch: number
  readonly reconnectDelayMs: number
  readonly deleteAfter: 'never' | 'queue-length' | number
  /** Messages per second. */
  readonly maxRate: number | undefined
  readonly addsForwardHeaders: boolean
  readonly addsTimestamp: boolean
  /** They replace those of each message. */
  readonly publishProperties: BasicProperties
}

export type ShovelSource = QueueSource | AddressEnd
export type ShovelDestination = QueueEnd | AddressDestination | WebhookEnd

/** An end at a broker that has queues and exchanges. It names one of them, or none. */
export interface QueueEnd {
  readonly protocol: 'amqp091' | 'local'
  readonly uris: readonly LinkUri[]
  readonly queue: string | undefined
  readonly queueArguments: FieldTable
  readonly exchange: string | undefined
  readonly routingKey: string | undefined
  /** Whether a missing queue is an error; undefined: the configuration decides. */
  readonly isPredeclared: boolean | undefined
}

export interface QueueSource extends QueueEnd {
  readonly consumerTag: string | undefined
  readonly consumerArguments: FieldTable
}

export interface AddressEnd {
  readonly protocol: 'amqp10'
  readonly uris: readonly LinkUri[]
  readonly address: string
}

export interface AddressDestination extends AddressEnd {
  /** By the names in `amqp10PropertyNames`. */
  readonly properties: FieldTable
  readonly applicationProperties: FieldTable
  readonly messageAnnotations: FieldTable
}

/** The fields of the properties section of AMQP 1.0, in their order. */
export const amqp10PropertyNames: readonly string[] = [
  'message_id',
  'user_id',
  'to',
  'subject',
  'reply_to',
  'correlation_id',
  'content_type',
  'content_encoding',
  'absolute_expiry_time',
  'creation_time',
  'group_id',
  'group_sequence',
  'reply_to_group_id',
]

/** Throws DefinitionError. */
export function readShovel(json: unknown): ShovelDefinition {
  const keys = new Keys(json)
  /** Some keys had no prefix in earlier versions of RabbitMQ. */
  const spelling = (prefix: string, old: string): string => {
    keys.ignore(old)
    return keys.any(`${prefix}-${old}`) === undefined ? old : `${prefix}-${old}`
  }
  const [source, destination] = [readSource(keys), readDestination(keys)]
  const shovel: ShovelDefinition = {
    source,
    destination,
    ackMode: readAckMode(keys),
    prefetch:
      keys.integer(spelling('src', 'prefetch-count'), 0, prefetchMax) ?? prefetchFor(destination),
    reconnectDelayMs: readReconnectDelay(keys),
    deleteAfter: readDeleteAfter(keys, spelling('src', 'delete-after')),
    maxRate: keys.integer('max-rate', 1),
    addsForwardHeaders: keys.flag(spelling('dest', 'add-forward-headers')) ?? false,
    addsTimestamp: keys.flag(spelling('dest', 'add-timestamp-header')) ?? false,
    publishProperties: readProperties(keys.table(spelling('dest', 'publish-properties'))),
  }
  keys.ignore('internal', 'internal_owner')
  keys.finish()
  checkCombination(shovel)
  return shovel
}

/** A webhook is slow, so messages stay in their queue until the next requests need them. */
function prefetchFor(destination: ShovelDestination): number {
  if (destination.protocol !== 'http') return defaultPrefetch
  return Math.min(4 * destination.concurrency * (destination.batchSize ?? 1), prefetchMax)
}

function checkCombination({ ackMode, deleteAfter, destination, source }: ShovelDefinition): void {
  if (ackMode === 'no-ack' && typeof deleteAfter === 'number') {
    throw new DefinitionError(
      'ack-mode no-ack cannot be combined with a number in src-delete-after',
    )
  }
  if (destination.protocol === 'http' && ackMode !== 'on-confirm') {
    throw new DefinitionError(
      'ack-mode must be on-confirm for a webhook; dest-max-attempts limits its retries',
    )
  }
  if (source.protocol !== 'amqp10') return
  if (deleteAfter === 'queue-length') {
    throw new DefinitionError('src-delete-after cannot be queue-length for a source of amqp10')
  }
  if ('queue' in destination && (destination.queue ?? destination.exchange) === undefined) {
    throw new DefinitionError('dest-queue or dest-exchange is required for a source of amqp10')
  }
}

function readSource(keys: Keys): ShovelSource {
  const protocol = keys.oneOf('src-protocol', ['amqp091', 'amqp10', 'local']) ?? 'amqp091'
  if (protocol === 'amqp10') return readAddressEnd(keys, 'src')
  const end = readQueueEnd(keys, 'src', protocol)
  if (end.queue === undefined && end.exchange === undefined) missing('src-queue or src-exchange')
  return {
    ...end,
    consumerTag: keys.name('src-consumer-name') || undefined,
    consumerArguments: keys.table('src-consumer-args'),
  }
}

function readDestination(keys: Keys): ShovelDestination {
  const usual = /^https?:/.test(keys.texts('dest-uri').join()) ? 'http' : 'amqp091'
  const protocol = keys.oneOf('dest-protocol', ['amqp091', 'amqp10', 'local', 'http']) ?? usual
  if (protocol === 'http') return readWebhook(keys)
  if (protocol !== 'amqp10') return readQueueEnd(keys, 'dest', protocol)
  const properties = keys.table('dest-properties')
  // As in RabbitMQ, unknown properties are ignored.
  const fields = new Keys(tableToJson(properties))
  for (const name of amqp10PropertyNames) {
    if (name.endsWith('_time')) fields.integer(name, 0)
    else if (name === 'group_sequence') fields.integer(name, 0, 0xffff_ffff)
    else fields.text(name)
  }
  return {
    ...readAddressEnd(keys, 'dest'),
    properties,
    applicationProperties: keys.table('dest-application-properties'),
    messageAnnotations: keys.table('dest-message-annotations'),
  }
}

function readQueueEnd(keys: Keys, side: 'src' | 'dest', protocol: QueueEnd['protocol']): QueueEnd {
  const uris = readUris(keys, `${side}-uri`)
  const queue = keys.name(`${side}-queue`) || undefined
  const exchange = keys.name(`${side}-exchange`)
  if (queue !== undefined && exchange !== undefined) {
    throw new DefinitionError(`${side}-queue and ${side}-exchange cannot both be given`)
  }
  return {
    protocol,
    // The protocol `local` means this node, whatever host the URI names.
    uris: protocol === 'local' ? uris.map((uri) => ({ ...uri, host: '' })) : uris,
    queue,
    queueArguments: keys.table(`${side}-queue-args`),
    exchange,
    routingKey: keys.name(`${side}-exchange-key`),
    isPredeclared: keys.flag(`${side}-predeclared`),
  }
}

function readAddressEnd(keys: Keys, side: 'src' | 'dest'): AddressEnd {
  const uris = readUris(keys, `${side}-uri`)
  if (uris.some(({ host }) => host === '')) {
    throw new DefinitionError(`${side}-uri needs a host for amqp10; this node is protocol local`)
  }
  keys.ignore(`${side}-predeclared`)
  const address = keys.text(`${side}-address`) ?? missing(`${side}-address`)
  return { protocol: 'amqp10', uris, address }
}

function readDeleteAfter(keys: Keys, key: string): ShovelDefinition['deleteAfter'] {
  const value = keys.any(key) ?? 'never'
  if (value === 'never' || value === 'queue-length') return value
  if (Number.isSafeInteger(value) && Number(value) >= 0) return Number(value)
  throw new DefinitionError(`${key} must be never, queue-length or a number of messages`)
}

function readProperties(table: FieldTable): BasicProperties {
  const keys = new Keys(tableToJson(table))
  const properties = {
    contentType: keys.name('content_type'),
    contentEncoding: keys.name('content_encoding'),
    headers: keys.any('headers') === undefined ? undefined : keys.table('headers'),
    deliveryMode: keys.integer('delivery_mode', 1, 2),
    priority: keys.integer('priority', 0, 255),
    correlationId: keys.name('correlation_id'),
    replyTo: keys.name('reply_to'),
    expiration: keys.name('expiration'),
    messageId: keys.name('message_id'),
    timestamp: keys.integer('timestamp', 0),
    type: keys.name('type'),
    userId: keys.name('user_id'),
    appId: keys.name('app_id'),
    clusterId: keys.name('cluster_id'),
  }
  keys.finish()
  if (expirationFault(properties.expiration ?? '0') !== undefined) {
    throw new DefinitionError('expiration must be a string with a number of milliseconds')
  }
  return Object.fromEntries(Object.entries(properties).filter(([, value]) => value !== undefined))
}
