// Copies a message out of its slabs and decodes it, for those who look at messages.

import type { Arena } from '../../../shared/bus/arena.ts'
import type { MessageContent } from '../../../shared/bus/message-content.ts'
import { viewOf } from '../../../shared/bytes/view.ts'
import { decodeProperties } from '../../../shared/message/properties.ts'
import { EntrySource } from './entry-source.ts'

/** The message whose entry words are at `words[e..]`, with at most `bytes` of its body. */
export function readContent(
  arena: Arena,
  words: Int32Array,
  e: number,
  bytes: number = Number.POSITIVE_INFINITY,
): MessageContent {
  const at = words[e + 1] as number
  const head = (words[e + 2] as number) + (words[e + 3] as number) + (words[e + 4] as number)
  const bodySize = words[e + 5] as number
  const slab = arena.slab(words[e] as number)
  const keyAt = at + 1 + (slab[at] as number)
  const body = Buffer.alloc(Math.min(bytes, bodySize))
  const source = new EntrySource(arena)
  source.start(words, e, head + bodySize)
  source.skip(head)
  source.copyTo(viewOf(body), 0, body.length)
  const propsSize = words[e + 4] as number
  // Decoded headers can point into their bytes, and the slab is used again.
  const props = Buffer.from(slab.subarray(at + head - propsSize, at + head))
  return {
    exchange: slab.toString('utf8', at + 1, keyAt),
    routingKey: slab.toString('utf8', keyAt + 1, keyAt + 1 + (slab[keyAt] as number)),
    properties: decodeProperties(props, 0, propsSize),
    body,
    bodySize,
  }
}
