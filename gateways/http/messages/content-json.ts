// A message that somebody looks at, as JSON.

import type { MessageContent } from '../../../shared/bus/message-content.ts'
import type { Json } from '../lists/list.ts'
import { payloadToJson } from './payload-json.ts'
import { propertiesToJson } from './properties-json.ts'

export function contentToJson(message: MessageContent, isBase64: boolean): Json {
  return {
    exchange: message.exchange,
    routing_key: message.routingKey,
    properties: propertiesToJson(message.properties),
    payload_bytes: message.bodySize,
    ...payloadToJson(Buffer.from(message.body), isBase64),
  }
}
