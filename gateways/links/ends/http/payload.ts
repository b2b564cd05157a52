// What a webhook is sent for one message, or for a batch.

import { isUtf8 } from 'node:buffer'
import { randomUUID } from 'node:crypto'
import { headerNamePattern } from '../../../../shared/links/webhook.ts'
import { jsonOfProperties } from '../../../../shared/message/json-properties.ts'
import type { JsonObject } from '../../../../shared/message/json-table.ts'
import { headersToJson } from '../../../../shared/message/json-table.ts'
import type { LinkMessage } from '../../runtime/message.ts'

export interface Payload {
  /** The same in each attempt, so that the receiver can drop duplicates. */
  readonly id: string
  /** Their names are in lower case. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
}

/**
 * Servers and proxies trust many names that begin with `X-`, and nobody knows them all. So a publisher's headers get
 * a prefix that means nothing to them, except for those in `named`, which the author of the webhook has chosen.
 */
export function payloadOfMessage(message: LinkMessage, named: readonly string[]): Payload {
  const {
    contentEncoding,
    contentType,
    correlationId,
    headers = [],
    messageId,
    type,
  } = message.properties()
  const table = headersToJson(headers)
  const own = Object.entries(table).map(([given, value]) => {
    const name = given.toLowerCase()
    return [named.includes(name) ? `x-${name}` : `x-message-header-${name}`, value]
  })
  // These come last, so that no header of the message can pose as one of them.
  const all = Object.entries({
    ...Object.fromEntries(own),
    'content-type': contentType ?? 'application/octet-stream',
    'content-encoding': contentEncoding,
    traceparent: table['traceparent'],
    tracestate: table['tracestate'],
    'x-exchange': message.exchange(),
    'x-routing-key': message.routingKey(),
    'x-message-id': messageId,
    'x-message-type': type,
    'x-correlation-id': correlationId,
  }).filter(([name, value]) => value !== undefined && headerNamePattern.test(name))
  return {
    // Dots separate the parts of what is signed.
    id: messageId ? percentEncoded(messageId, /[^\w:-]+/g) : randomUUID(),
    headers: Object.fromEntries(all.map(([name, value]) => [name, headerValue(value)])),
    body: message.body.bytes(),
  }
}

export function payloadOfBatch(messages: readonly LinkMessage[]): Payload {
  return {
    id: randomUUID(),
    headers: { 'content-type': 'application/json' },
    body: Buffer.from(JSON.stringify(messages.map(toJson))),
  }
}

/** HTTP headers have printable ASCII only. */
export function headerValue(value: unknown): string {
  return percentEncoded(typeof value === 'string' ? value : JSON.stringify(value), /[^ -~]+/g)
}

function percentEncoded(text: string, characters: RegExp): string {
  return text.replace(characters, (found) =>
    Buffer.from(found).toString('hex').toUpperCase().replace(/../g, '%$&'),
  )
}

/** A message with the fields that it has in the HTTP API. */
function toJson(message: LinkMessage): JsonObject {
  const body = Buffer.from(message.body.bytes())
  const isText = isUtf8(body)
  return {
    exchange: message.exchange(),
    routing_key: message.routingKey(),
    redelivered: message.redelivered,
    properties: jsonOfProperties(message.properties()),
    payload: body.toString(isText ? 'utf8' : 'base64'),
    payload_encoding: isText ? 'string' : 'base64',
  }
}
