// Builds PUBLISH packets of messages that are not in a slab: retained ones, and those of the
// gateway itself.

import { Buffer } from 'node:buffer'
import { largeValueBytes } from '../../../shared/bus/control.ts'
import { copyOut } from '../../bus/message-output.ts'
import type { Outbox } from '../../host/protocol.ts'
import { PropertyId } from '../codec/constants.ts'
import { publishHead, varintSize, writeU16, writeVarint } from '../codec/encoder.ts'

export interface RetainedForm {
  readonly qos: number
  readonly dup?: boolean
  readonly packetId: number
  readonly properties: Uint8Array
  /** -1 if the message does not expire. */
  readonly expirySeconds: number
  /** The subscription identifier, 0 if there is none. */
  readonly id: number
}

export interface RetainedPacket {
  /** Everything before the payload. */
  readonly head: Buffer
  readonly payload: Uint8Array
  readonly length: number
}

/** A PUBLISH with the retain flag. */
export function retainedPacket(
  isV5: boolean,
  topic: string,
  payload: Uint8Array,
  form: RetainedForm,
): RetainedPacket {
  const topicSize = Buffer.byteLength(topic)
  const { expirySeconds, id, packetId, properties, qos } = form
  const expirySize = expirySeconds < 0 ? 0 : 5
  const idSize = id === 0 ? 0 : 1 + varintSize(id)
  const propsSize = properties.length + expirySize + idSize
  const propsPart = isV5 ? varintSize(propsSize) + propsSize : 0
  const remaining = 2 + topicSize + (qos > 0 ? 2 : 0) + propsPart + payload.length
  const length = 1 + varintSize(remaining) + remaining
  const head = Buffer.alloc(length - payload.length)
  head[0] = publishHead(qos, form.dup === true, true)
  let at = writeVarint(head, 1, remaining)
  at = writeU16(head, at, topicSize)
  at += head.write(topic, at)
  if (qos > 0) at = writeU16(head, at, packetId)
  if (isV5) {
    at = writeVarint(head, at, propsSize)
    if (expirySize > 0) {
      head[at] = PropertyId.messageExpiry
      at = head.writeUInt32BE(expirySeconds, at + 1)
    }
    if (idSize > 0) {
      head[at] = PropertyId.subscriptionId
      at = writeVarint(head, at + 1, id)
    }
    head.set(properties, at)
  }
  return { head, payload, length }
}

/** A large payload is not copied, since many clients may be sent it. */
export function writeAll(out: Outbox, { head, payload }: RetainedPacket): void {
  copyOut(out, head, 0, head.length)
  if (payload.length > largeValueBytes) out.view(payload, () => {})
  else copyOut(out, payload, 0, payload.length)
  out.touch()
}
