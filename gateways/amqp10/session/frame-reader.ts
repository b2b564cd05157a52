// Reads the frames of a connection. Frequent ones go straight to their session, the others are
// decoded into objects.

import { FaultCode } from '../../../shared/amqp10/fault.ts'
import { ValueReader } from '../../../shared/amqp10/value-reader.ts'
import { DecodeError } from '../../../shared/bytes/decode-error.ts'
import { earlyFrameAdvice } from '../../../shared/early-frames.ts'
import { chargeMemory, objectBytes } from '../../bus/connection-allowance.ts'
import { asPerformative } from '../codec/composite.ts'
import { FrameDecoder, FrameKind, FrameType } from '../codec/frame.ts'
import type { Performative } from '../codec/spec.ts'
import type { AmqpError } from '../mapping/conditions.ts'
import { fromDecodeError } from '../mapping/conditions.ts'
import type { Amqp10Client } from './client.ts'

/** What the reader needs of a session. */
export interface FrameSession {
  readonly open: boolean
  /** False means that there was no room, and that the same frame has to come again. */
  onTransfer(decoder: FrameDecoder): boolean
  onDisposition(decoder: FrameDecoder): void
  onFlow(decoder: FrameDecoder): void
}

/** What the reader needs of its connection. */
export interface FrameOwner {
  /** False once nothing more is to be read. */
  readonly reading: boolean
  /** Whether sessions may be used: after open and before close. */
  readonly running: boolean
  /** The session on a channel, even if it is ending. */
  sessionOn(channel: number): FrameSession | undefined
  onPerformative(channel: number, performative: Performative): void
  /** A protocol header has come, at `bytes[at..at + 8)`. */
  onHeader(bytes: Uint8Array, at: number): void
  /** A frame breaks the rules, or the bytes cannot be divided into frames. */
  onFault(error: AmqpError): void
}

export class FrameReader {
  /** Whether bytes of the last chunk have not been read yet. */
  unfinished: boolean
  readonly decoder: FrameDecoder
  private readonly client: Amqp10Client
  private readonly owner: FrameOwner

  constructor(client: Amqp10Client, owner: FrameOwner) {
    this.unfinished = false
    this.client = client
    this.owner = owner
    this.decoder = new FrameDecoder(client.settings.initialFrameMax, FrameType.sasl)
    this.decoder.frameMaxAdvice = earlyFrameAdvice('initial_frame_max')
    this.decoder.expectHeader = true
  }

  /** Takes a chunk of bytes. The one before must be read completely. */
  push(chunk: Uint8Array): void {
    this.unfinished = true
    this.decoder.push(chunk)
    this.read()
  }

  /** Copies what is not read yet, since the chunk's memory is about to be used again. */
  keep(): void {
    this.decoder.keep()
  }

  /** Reads the frames that have come, as far as the connection's waits allow. */
  read(): void {
    try {
      this.readFrames()
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.owner.onFault(fromDecodeError(error))
    }
  }

  // HOT: once per frame
  private readFrames(): void {
    const { decoder, client, owner } = this
    while (client.bus.waits === 0 && owner.reading) {
      const kind = decoder.next()
      if (kind === FrameKind.needMore) {
        this.unfinished = false
        return
      }
      if (kind === FrameKind.empty) continue
      if (kind === FrameKind.header) {
        owner.onHeader(decoder.bytes, decoder.performativeAt)
        continue
      }
      if (kind === FrameKind.performative) {
        this.onPerformative()
        continue
      }
      const session = owner.running ? owner.sessionOn(decoder.channel) : undefined
      // Frames for a session that has ended, or never was, do not matter.
      if (session === undefined || !session.open) continue
      if (kind === FrameKind.transfer) {
        if (!session.onTransfer(decoder)) decoder.rewind()
      } else if (kind === FrameKind.disposition) session.onDisposition(decoder)
      else session.onFlow(decoder)
    }
  }

  private onPerformative(): void {
    const { decoder } = this
    const values = new ValueReader(decoder.bytes, decoder.performativeAt, decoder.performativeEnd)
    const value = values.read()
    const found = value.type === 'described' ? asPerformative(value) : undefined
    if (found === undefined) {
      throw new DecodeError(FaultCode.notImplemented, 'unknown performative')
    }
    if (!values.done()) throw new DecodeError(0, 'bytes behind the performative')
    if (found.kind === 'attach' && this.owner.running)
      chargeMemory(this.client.bus, objectBytes + decoder.performativeEnd - decoder.performativeAt)
    this.owner.onPerformative(decoder.channel, found)
  }
}
