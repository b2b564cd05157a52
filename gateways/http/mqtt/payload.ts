// The beginning of the payload of a will or a retained message, as JSON.

import { isUtf8 } from 'node:buffer'
import type { Json } from '../lists/list.ts'
import { payloadToJson } from '../messages/payload-json.ts'

/** `size` is that of the whole payload. Text stays text, although the cut may fall into a character. */
export function payloadHeadToJson(payload: Uint8Array, size: number, bytesMax: number): Json {
  const head = Buffer.from(payload.subarray(0, bytesMax))
  const cuts = head.length < size ? [0, 1, 2, 3] : []
  const text = cuts.map((cut) => head.subarray(0, head.length - cut)).find((each) => isUtf8(each))
  return { payload_bytes: size, ...payloadToJson(text ?? head, false) }
}
