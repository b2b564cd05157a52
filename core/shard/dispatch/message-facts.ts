// The properties of a message that some exchange types route by. They are decoded only if an
// exchange asks for them.

import type { BasicProperties } from '../../../shared/message/properties.ts'
import {
  decodeProperties,
  PropertyScan,
  scannedHeaders,
} from '../../../shared/message/properties.ts'
import type { FieldTable } from '../../../shared/message/value.ts'
import type { MessageFacts } from '../../../shared/topology/records.ts'
import { delayOf } from '../../model/delay/delay-header.ts'

const bytesPerStep = 8
const unread: FieldTable = []

/** Serves one message after another; `look` selects the message. */
export class DecodedFacts implements MessageFacts {
  private bytes: Uint8Array
  private at: number
  private size: number
  private decoded: BasicProperties | undefined
  private table: FieldTable | undefined = unread
  private readonly scan: PropertyScan = new PropertyScan()
  private delayMs: number | undefined

  constructor() {
    this.bytes = new Uint8Array(0)
    this.at = 0
    this.size = 0
    this.decoded = undefined
  }

  /** Selects the message whose properties are in `bytes[at, at + size)`. */
  look(bytes: Uint8Array, at: number, size: number): void {
    this.bytes = bytes
    this.at = at
    this.size = size
    this.decoded = undefined
    this.table = unread
    this.delayMs = undefined
  }

  get stepsPerRead(): number {
    return Math.floor(this.size / bytesPerStep)
  }

  headers(): FieldTable | undefined {
    if (this.table === unread) this.table = this.readHeaders()
    return this.table
  }

  delay(): number {
    this.delayMs ??= delayOf(this.bytes, this.at, this.size)
    return this.delayMs
  }

  property(name: 'message_id' | 'correlation_id' | 'timestamp'): string | undefined {
    const properties = this.properties()
    if (name === 'message_id') return properties.messageId
    if (name === 'correlation_id') return properties.correlationId
    return properties.timestamp === undefined ? undefined : String(properties.timestamp)
  }

  private readHeaders(): FieldTable | undefined {
    const { bytes, scan } = this
    scan.scan(bytes, this.at, this.size)
    return scan.headersAt < 0 ? undefined : scannedHeaders(scan, bytes)
  }

  private properties(): BasicProperties {
    this.decoded ??= decodeProperties(this.bytes, this.at, this.size)
    return this.decoded
  }
}
