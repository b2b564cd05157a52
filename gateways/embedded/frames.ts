// Finds where the frames of each protocol begin and end, and what they are called. Nothing is validated or
// held back here: the session gets the same bytes, and judges them.

import type { ProtocolName } from '../../shared/config/services.ts'
import { kindOf } from '../amqp10/codec/spec.ts'
import { FrameType } from '../amqp091/codec/constants.ts'
import { methodKind } from '../amqp091/codec/method.ts'
import { METHODS } from '../amqp091/codec/spec.ts'
import { PacketType } from '../mqtt/codec/constants.ts'
import { Key, responseBit } from '../stream/codec/commands.ts'

interface FrameHead {
  readonly name: string | undefined
  readonly size: number
}

/** Reads the frame at the beginning of `bytes`. Undefined: more bytes are needed. */
type Framing = (bytes: Buffer) => FrameHead | undefined

/** The part of one frame that lies in one chunk. */
export interface FramePiece {
  readonly name: string | undefined
  readonly bytes: Buffer
  readonly isFirst: boolean
  readonly isLast: boolean
}

/** Splits the bytes of one direction of a connection. */
export class FrameSplitter {
  private readonly framing: Framing
  /** The first bytes of a frame whose size is not known yet. */
  private head: Buffer = noBytes
  private name: string | undefined
  private left = 0

  constructor(framing: Framing) {
    this.framing = framing
  }

  *split(chunk: Buffer): Generator<FramePiece> {
    for (let rest = chunk; rest.length > 0;) {
      const isFirst = this.left === 0
      if (isFirst && !this.begin(rest)) {
        yield { name: undefined, bytes: rest, isFirst: false, isLast: false }
        return
      }
      const bytes = rest.subarray(0, this.left)
      rest = rest.subarray(bytes.length)
      this.left -= bytes.length
      yield { name: this.name, bytes, isFirst, isLast: this.left === 0 }
    }
  }

  private begin(rest: Buffer): boolean {
    const bytes = this.head.length === 0 ? rest : Buffer.concat([this.head, rest])
    const frame = this.framing(bytes)
    if (frame === undefined) {
      this.head = Buffer.from(bytes)
      return false
    }
    this.name = frame.name
    // Garbage may claim a size that is smaller than its own head.
    this.left = Math.max(1, frame.size - this.head.length)
    this.head = noBytes
    return true
  }
}

/** The framing for both directions of one connection. A protocol header of AMQP selects its version. */
export function framingOf(protocol: ProtocolName): Framing {
  let framing: Framing = { amqp: amqp091, mqtt, stomp, stream }[protocol]
  return (bytes) => {
    if (bytes.toString('latin1', 0, 4) !== 'AMQP') return framing(bytes)
    if (bytes.length < 8) return undefined
    framing = bytes[5] === 1 && bytes[6] === 0 && bytes[7] === 0 ? amqp10 : amqp091
    return { name: undefined, size: 8 }
  }
}

export function isFrameName(name: string): boolean {
  const tables = [METHODS, PacketType, Key]
  return tables.some((table) => Object.hasOwn(table, name)) || otherNames.test(name)
}

function amqp091(bytes: Buffer): FrameHead | undefined {
  const isMethod = bytes[0] === FrameType.method
  if (bytes.length < (isMethod ? 11 : 7)) return undefined
  const name = isMethod
    ? methodKind(bytes.readUInt16BE(7), bytes.readUInt16BE(9))
    : nameOf(FrameType, bytes.readUInt8())
  return { name, size: bytes.readUInt32BE(3) + 8 }
}

function amqp10(bytes: Buffer): FrameHead | undefined {
  if (bytes.length < 8) return undefined
  const size = bytes.readUInt32BE()
  const bodyAt = bytes.readUInt8(4) * 4
  if (size <= bodyAt) return { name: 'heartbeat', size }
  // The descriptor of the performative is a number of one byte, or of eight after 0x80.
  const value = bytes[bodyAt + (bytes[bodyAt + 1] === 0x80 ? 9 : 2)]
  return value === undefined ? undefined : { name: kindOf({ type: 'ulong', value }), size }
}

function mqtt(bytes: Buffer): FrameHead | undefined {
  let length = 0
  for (let i = 1; i < bytes.length; i++) {
    const digit = bytes.readUInt8(i)
    length += (digit & 127) * 128 ** (i - 1)
    if (digit < 128 || i === 4)
      return { name: nameOf(PacketType, bytes.readUInt8() >> 4), size: 1 + i + length }
  }
  return undefined
}

function stomp(bytes: Buffer): FrameHead | undefined {
  if (bytes[0] === 10 || bytes[0] === 13) return { name: 'heartbeat', size: 1 }
  const nul = bytes.indexOf(0)
  const text = bytes.toString('latin1', 0, nul < 0 ? bytes.length : nul)
  const [head = '', name] = /^(\w+)\r?\n(?:.+\r?\n)*\r?\n/.exec(text) ?? []
  const length = /^content-length:(\d+)/m.exec(head)?.[1]
  if (length !== undefined) return { name, size: head.length + Number(length) + 1 }
  return nul < 0 ? undefined : { name, size: nul + 1 }
}

function stream(bytes: Buffer): FrameHead | undefined {
  if (bytes.length < 6) return undefined
  return { name: nameOf(Key, bytes.readUInt16BE(4) & ~responseBit), size: bytes.readUInt32BE() + 4 }
}

function nameOf(table: Readonly<Record<string, number>>, code: number): string | undefined {
  return Object.keys(table).find((name) => table[name] === code)
}

const noBytes: Buffer = Buffer.alloc(0)
/** The content frames of AMQP 0-9-1, the performatives of AMQP 1.0, and the commands of STOMP. */
const otherNames =
  /^(header|body|open|begin|attach|flow|transfer|disposition|detach|end|close|STOMP|CONNECTED|(DIS)?CONNECT|SEND|(UN)?SUBSCRIBE|N?ACK|BEGIN|COMMIT|ABORT|MESSAGE|RECEIPT|ERROR)$/
