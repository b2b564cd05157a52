// The header `x-opt-delivery-time`: a quorum queue delivers the message no earlier. It is an integer of
// milliseconds since 1970, or a timestamp. As in RabbitMQ, other types are ignored, also digits in a string.

import { decodeHeader, deliveryTimeKey, PropertyScan } from '../../../shared/message/properties.ts'
import { integerOf } from '../../../shared/message/value.ts'
import type { MessageTable } from '../message/message-table.ts'
import { delayMsMax } from './delay-header.ts'

const scan = new PropertyScan()

/** Reads the time from the (well-formed) properties at `bytes[at, at + size)`; 0: there is none. */
function deliveryTimeIn(bytes: Uint8Array, at: number, size: number): number {
  scan.scan(bytes, at, size)
  const field = decodeHeader(scan, bytes, deliveryTimeKey)
  const ms = field?.type === 'T' ? Number(field.value) * 1000 : Number(integerOf(field) ?? 0)
  return Math.min(ms, delayMsMax)
}

/** The delivery time of the message with entry words at `words[e..]`. */
export function deliveryTimeOfEntry(messages: MessageTable, words: Int32Array, e: number): number {
  const at = (words[e + 1] as number) + (words[e + 2] as number) + (words[e + 3] as number)
  return deliveryTimeIn(messages.slabBytesOf(words[e] as number), at, words[e + 4] as number)
}

export function deliveryTimeOfRow(messages: MessageTable, row: number): number {
  const bytes = messages.slabBytesOf(messages.slab[row] as number)
  const at = messages.propsAt(row)
  return deliveryTimeIn(bytes, at, messages.propsSize[row] as number)
}
