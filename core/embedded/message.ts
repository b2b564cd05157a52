// Turns a message into plain data that every test runner can compare and print.

import { isUtf8 } from 'node:buffer'
import type { MessageContent } from '../../shared/bus/message-content.ts'
import { tableToJson } from '../../shared/message/json-table.ts'
import type { Message } from './api.ts'

export function messageOf({ exchange, routingKey, properties, body }: MessageContent): Message {
  const { headers = [], ...others } = properties
  const bytes = Buffer.from(body)
  const message = {
    exchange,
    routingKey,
    body: bodyOf(bytes, properties.contentType ?? ''),
    bytes,
    ...others,
    // Some libraries send an empty table with every message.
    ...(headers.length === 0 ? {} : { headers: tableToJson(headers) }),
  }
  return Object.defineProperty(message, 'bytes', { enumerable: false })
}

function bodyOf(bytes: Buffer, contentType: string): unknown {
  if (!isUtf8(bytes)) return bytes
  const text = bytes.toString()
  try {
    return /[/+]json\s*(;|$)/i.test(contentType) ? JSON.parse(text) : text
  } catch {
    // The diff then shows what was sent in place of JSON.
    return text
  }
}
