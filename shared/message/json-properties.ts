// The properties of a message as JSON, by the names of the HTTP API.

import { longToJson } from '../exact-json.ts'
import type { JsonObject } from './json-table.ts'
import { headersToJson } from './json-table.ts'
import type { BasicProperties } from './properties.ts'

type Kind = 'text' | 'integer' | 'table'

/** In the order of AMQP 0-9-1. */
export const propertyFields: readonly (readonly [
  json: string,
  name: keyof BasicProperties,
  kind: Kind,
])[] = [
  ['content_type', 'contentType', 'text'],
  ['content_encoding', 'contentEncoding', 'text'],
  ['headers', 'headers', 'table'],
  ['delivery_mode', 'deliveryMode', 'integer'],
  ['priority', 'priority', 'integer'],
  ['correlation_id', 'correlationId', 'text'],
  ['reply_to', 'replyTo', 'text'],
  ['expiration', 'expiration', 'text'],
  ['message_id', 'messageId', 'text'],
  ['timestamp', 'timestamp', 'integer'],
  ['type', 'type', 'text'],
  ['user_id', 'userId', 'text'],
  ['app_id', 'appId', 'text'],
  ['cluster_id', 'clusterId', 'text'],
]

export function jsonOfProperties(properties: BasicProperties): JsonObject {
  const found: [string, unknown][] = []
  for (const [json, name] of propertyFields) {
    const value = properties[name]
    if (value === undefined) continue
    if (typeof value === 'object') found.push([json, headersToJson(value)])
    else found.push([json, typeof value === 'bigint' ? longToJson(value) : value])
  }
  return Object.fromEntries(found)
}
