// What the shards are told of a message that a request publishes: all but its body. The properties are
// checked as those of AMQP 0-9-1 clients are.

import { EntryFlag } from '../../../shared/bus/wire.ts'
import { Writer } from '../../../shared/bytes/writer.ts'
import { expirationFault } from '../../../shared/message/expiration.ts'
import type { BasicProperties } from '../../../shared/message/properties.ts'
import {
  encodeProperties,
  PropertyScan,
  propertyFlags,
} from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import type { ApiUser } from '../access.ts'
import { badRequest, wrongField } from '../api-error.ts'

export interface OutgoingMessage {
  readonly exchange: string
  readonly routingKey: string
  readonly properties: BasicProperties
  readonly body: Uint8Array
}

/** The parts of an entry before its body (see shared/bus/wire.ts), and flags that follow from them. */
export interface MessageHead {
  readonly bytes: Uint8Array
  readonly exchangeAndKeySize: number
  readonly extraSize: number
  readonly propsSize: number
  readonly flags: number
}

const furtherKeysMax = 255

/** Throws a 400 for a message that is too large, and for properties that the user may not set or that make no sense. */
export function checkedHead(
  message: Omit<OutgoingMessage, 'body'>,
  bodySize: number,
  user: ApiUser,
  { bodyBytesMax, headBytesMax }: { readonly bodyBytesMax: number; readonly headBytesMax: number },
): MessageHead {
  if (bodySize > bodyBytesMax) {
    throw badRequest(`message size ${bodySize} is larger than configured max size ${bodyBytesMax}`)
  }
  const head = encodeHead(message, user)
  if (head.bytes.length > headBytesMax)
    throw badRequest(`properties of ${head.propsSize} bytes are too large`)
  return head
}

function encodeHead(message: Omit<OutgoingMessage, 'body'>, user: ApiUser): MessageHead {
  const { exchange, properties, routingKey } = message
  checkProperties(properties, user)
  const head = new Writer()
  head.shortstr(exchange)
  head.shortstr(routingKey)
  const exchangeAndKeySize = head.at
  writeFurtherKeys(head, properties.headers ?? [])
  const extraSize = head.at - exchangeAndKeySize
  const props = encodeChecked(properties)
  head.raw(props)
  const scan = new PropertyScan()
  scan.scan(props, 0, props.length)
  return {
    bytes: head.finish(),
    exchangeAndKeySize,
    extraSize,
    propsSize: props.length,
    flags: propertyFlags(scan) | EntryFlag.mandatory | EntryFlag.confirm,
  }
}

function checkProperties(
  { expiration, replyTo, userId }: BasicProperties,
  { name, tags }: ApiUser,
): void {
  if (userId !== undefined && userId !== name && !tags.includes('impersonator'))
    throw wrongField('user_id', `'${name}', the user who publishes`, userId)
  if (replyTo === 'amq.rabbitmq.reply-to')
    throw badRequest(
      `the field reply_to cannot be ${replyTo}: no consumer waits for the reply here`,
    )
  if (expiration !== undefined && expirationFault(expiration) !== undefined)
    throw wrongField(
      'expiration',
      'milliseconds in digits, such as "60000", up to ten years',
      expiration,
    )
}

/** Further routing keys stand in the headers CC and BCC. */
function writeFurtherKeys(head: Writer, headers: FieldTable): void {
  const keys: string[] = []
  for (const name of ['CC', 'BCC']) {
    const field = fieldOf(headers, name)
    if (field === undefined) continue
    if (field.type !== 'A') throw wrongSelector(name)
    for (const each of field.value) {
      const key = textOf(each)
      if (key === undefined) continue
      if (Buffer.byteLength(key) > 255) throw wrongSelector(name)
      keys.push(key)
    }
    if (keys.length > furtherKeysMax) throw wrongSelector(name)
  }
  if (keys.length === 0) return
  head.u8(keys.length)
  for (const key of keys) head.shortstr(key)
}

function wrongSelector(header: string): Error {
  return badRequest(
    `the header ${header} has to be a list of at most ${furtherKeysMax} routing keys, each of at most 255 bytes`,
  )
}

/** BCC is not for those who get the message. */
function encodeChecked(properties: BasicProperties): Uint8Array {
  const { headers } = properties
  const shown =
    headers === undefined
      ? properties
      : { ...properties, headers: headers.filter(([name]) => name !== 'BCC') }
  try {
    return encodeProperties(shown)
  } catch (error) {
    // A number or text that does not fit its field.
    if (error instanceof RangeError) throw badRequest(`properties: ${error.message}`)
    throw error
  }
}
