// A message that was read from a queue, copied out of the memory that it lies in.

import type { Arena } from '../../../shared/bus/arena.ts'
import { EntryFlag } from '../../../shared/bus/wire.ts'
import { decodeUtf8Lossy } from '../../../shared/bytes/utf8.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import { decodeProperties } from '../../../shared/message/properties.ts'
import { countHeaders, hasCounts } from '../../bus/delivery-counts.ts'
import { copyBody } from '../../bus/message-output.ts'

export interface ReceivedMessage {
  readonly exchange: string
  readonly routingKey: string
  readonly properties: BasicProperties
  readonly redelivered: boolean
  /** The first bytes of the body. */
  readonly body: Buffer
  /** How many there are in all. */
  readonly bodySize: number
}

/** Copies the message that is described at `words[at]`, with at most `bytesMax` of its body. */
export function copyMessage(
  arena: Arena,
  words: Int32Array,
  at: number,
  flags: number,
  bytesMax: number,
): ReceivedMessage {
  const entry = arena.slab(words[at] as number)
  const exchangeAt = (words[at + 1] as number) + 1
  const keyAt = exchangeAt + (entry[exchangeAt - 1] as number) + 1
  const propsAt = exchangeAt - 1 + (words[at + 2] as number) + (words[at + 3] as number)
  const properties = decodeProperties(entry, propsAt, words[at + 4] as number)
  return {
    exchange: decodeUtf8Lossy(entry, exchangeAt, keyAt - 1),
    routingKey: decodeUtf8Lossy(entry, keyAt, keyAt + (entry[keyAt - 1] as number)),
    properties: hasCounts(flags)
      ? { ...properties, headers: [...(properties.headers ?? []), ...countHeaders(flags)] }
      : properties,
    redelivered: (flags & EntryFlag.redelivered) !== 0,
    body: copyBody(arena, words, at, bytesMax),
    bodySize: words[at + 5] as number,
  }
}
