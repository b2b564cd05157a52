// Bodies of messages as JSON: as text, or in base64 what is no text.

import { isUtf8 } from 'node:buffer'
import { StringDecoder } from 'node:string_decoder'
import type { Query } from '../api.ts'
import { wrongField } from '../api-error.ts'
import type { Json } from '../lists/list.ts'

const pieceBytes = 48 * 1024

/** The body that a request gives by `payload` and `payload_encoding`. */
export function payloadFromJson({ payload, payload_encoding: encoding }: Query): Buffer {
  if (typeof payload !== 'string') throw wrongField('payload', 'a text', payload)
  if (encoding === 'string') return Buffer.from(payload)
  if (encoding !== 'base64') throw wrongField('payload_encoding', 'string or base64', encoding)
  const text = payload.replaceAll(/\s/g, '')
  if (text.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(text)) {
    throw wrongField('payload', 'in base64', payload)
  }
  return Buffer.from(text, 'base64')
}

/** `isBase64`: also what is text. */
export function payloadToJson(body: Buffer, isBase64: boolean): Json {
  return isBase64 || !isUtf8(body)
    ? { payload: body.toString('base64'), payload_encoding: 'base64' }
    : { payload: body.toString('utf8'), payload_encoding: 'string' }
}

/** The JSON text of `fields` together with those of `payloadToJson`, in pieces. `fields` must not be empty. */
export function* textWithPayload(fields: Json, body: Buffer, isBase64: boolean): Generator<string> {
  const isText = !isBase64 && isUtf8(body)
  const decoder = new StringDecoder(isText ? 'utf8' : 'base64')
  yield `${JSON.stringify(fields).slice(0, -1)},"payload":"`
  for (let at = 0; at < body.length; at += pieceBytes) {
    const piece = decoder.write(body.subarray(at, at + pieceBytes))
    yield isText ? JSON.stringify(piece).slice(1, -1) : piece
  }
  yield `${decoder.end()}","payload_encoding":"${isText ? 'string' : 'base64'}"}`
}

/** Whether a request wants base64 in any case, by the field `encoding`. */
export function wantsBase64(encoding: unknown): boolean {
  if (encoding === 'auto') return false
  if (encoding === 'base64') return true
  throw wrongField('encoding', 'auto or base64', encoding)
}
