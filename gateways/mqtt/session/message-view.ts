// Reads delivered messages as MQTT sees them, whichever protocol published them. One object serves
// all messages: `look` turns it to the next one.

import { Buffer } from 'node:buffer'
import type { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { EntryForm } from '../../../shared/bus/wire.ts'
import { isUtf8 } from '../../../shared/bytes/utf8.ts'
import { expirationOf } from '../../../shared/message/expiration.ts'
import { hasPacketIdKey, isFolded, NativePart } from '../../../shared/message/native-part.ts'
import { PropertyScan } from '../../../shared/message/properties.ts'
import type { Clock } from '../../host/protocol.ts'
import { MqttForm, noExpiry } from '../mapping/native-form.ts'
import { translateProperties } from '../mapping/property-mapping.ts'

const dot = 0x2e
const slash = 0x2f
const plus = 0x2b
const hash = 0x23

export class MessageView {
  /** The slab in which the message begins. */
  bytes: Buffer
  topicBytes: Buffer
  topicAt: number
  topicSize: number
  /**
   * False if the routing key is not a valid topic name, so that no MQTT client can be sent the
   * message.
   */
  hasTopic: boolean
  /** The QoS with which the message was published. */
  qos: number
  retain: boolean
  /** Where the hash of the publisher's client id lies. -1 if the publisher did not speak MQTT. */
  publisherAt: number
  /** Properties of MQTT 5, without the expiry. Call `findProperties` first. */
  propsBytes: Uint8Array
  propsAt: number
  propsSize: number
  /** Seconds until the message expires, -1 if it never does. */
  expirySeconds: number
  /** The message has expired since it was published. */
  expired: boolean
  /** Where the payload begins in `bytes`. A large one goes on in `extents` further slabs. */
  bodyAt: number
  bodySize: number
  extents: number
  words: Int32Array
  /** Where in `words` the message is described. */
  at: number
  packetId: number
  private readonly port: GatewayPort
  private readonly clock: Clock
  private readonly native: NativePart
  private readonly form: MqttForm
  private readonly scan: PropertyScan
  private readonly scratch: Buffer
  private basicAt: number
  private basicSize: number
  private propsFound: boolean

  constructor(port: GatewayPort, clock: Clock) {
    this.port = port
    this.clock = clock
    this.bytes = noBytes
    this.topicBytes = noBytes
    this.topicAt = 0
    this.topicSize = 0
    this.hasTopic = false
    this.qos = 0
    this.retain = false
    this.publisherAt = -1
    this.propsBytes = noBytes
    this.propsAt = 0
    this.propsSize = 0
    this.expirySeconds = -1
    this.expired = false
    this.bodyAt = 0
    this.bodySize = 0
    this.extents = 0
    this.words = noWords
    this.at = 0
    this.packetId = 0
    this.native = new NativePart()
    this.form = new MqttForm()
    this.scan = new PropertyScan()
    // A routing key has at most 255 bytes.
    this.scratch = Buffer.alloc(256)
    this.basicAt = 0
    this.basicSize = 0
    this.propsFound = false
  }

  // HOT: once per delivery
  /** Turns to the message that is described at `words[at]`. */
  look(words: Int32Array, at: number): void {
    const bytes = this.port.arena.slab(words[at] as number)
    const entryAt = words[at + 1] as number
    const exchangeAndKeySize = words[at + 2] as number
    const extraSize = words[at + 3] as number
    const extraAt = entryAt + exchangeAndKeySize
    this.words = words
    this.at = at
    this.bytes = bytes
    this.basicAt = extraAt + extraSize
    this.basicSize = words[at + 4] as number
    this.bodyAt = this.basicAt + this.basicSize
    this.bodySize = words[at + 5] as number
    this.extents = words[at + 6] as number
    this.publisherAt = -1
    this.propsSize = 0
    this.propsFound = true
    this.expirySeconds = -1
    this.expired = false
    this.packetId = 0
    const { native } = this
    native.look(bytes, extraAt, extraSize)
    if (native.form === EntryForm.mqtt) this.readForm()
    else this.readBasic()
    this.findTopic(entryAt)
  }

  /** The topic as text. */
  topic(): string {
    return this.topicBytes.toString('utf8', this.topicAt, this.topicAt + this.topicSize)
  }

  /**
   * Finds the properties for MQTT 5. Those of a message from another protocol are translated only
   * here, since most clients need none.
   */
  findProperties(): void {
    if (this.propsFound) return
    this.propsFound = true
    this.propsBytes = translateProperties(this.bytes, this.basicAt, this.basicSize)
    this.propsAt = 0
    this.propsSize = this.propsBytes.length
    const expiration = expirationOf(this.bytes, this.basicAt)
    if (expiration >= 0) this.expirySeconds = Math.floor(expiration / 1000)
  }

  /** Whether the client with this hash (mapping/native-form.ts) has published it. */
  isFrom(publisher: Uint8Array): boolean {
    if (this.publisherAt < 0) return false
    for (let i = 0; i < publisher.length; i++) {
      if (publisher[i] !== this.bytes[this.publisherAt + i]) return false
    }
    return true
  }

  /** Whether the client with this hash has published it with a packet id to remember. A dead letter has none. */
  hasPacketIdOf(publisher: Uint8Array): boolean {
    const extraSize = this.words[this.at + 3] as number
    return hasPacketIdKey(this.bytes, this.basicAt - extraSize, extraSize) && this.isFrom(publisher)
  }

  private readForm(): void {
    const { form, native } = this
    form.read(this.bytes, native.at, native.end, native.topicSize)
    this.qos = form.qos
    this.retain = form.retain
    this.publisherAt = form.publisherAt
    this.packetId = form.packetId
    if (form.propsSize > 0) {
      this.propsBytes = this.bytes
      this.propsAt = form.propsAt
      this.propsSize = form.propsSize
    }
    if (form.expirySeconds === noExpiry) return
    const waited = Math.floor((this.clock.wall() - form.arrivedAt) / 1000)
    // An interval of 0 is for the clients that can take the message at once.
    this.expired = waited >= Math.max(1, form.expirySeconds)
    // [MQTT-3.3.2-6]
    this.expirySeconds = Math.max(0, form.expirySeconds - Math.max(0, waited))
  }

  private readBasic(): void {
    this.scan.scan(this.bytes, this.basicAt, this.basicSize)
    this.qos = this.scan.persistent ? 1 : 0
    this.retain = false
    // Two bytes are just the flags, which say that there are no properties.
    this.propsFound = this.basicSize <= 2
  }

  private findTopic(entryAt: number): void {
    const { bytes, native } = this
    const keyAt = entryAt + 2 + (bytes[entryAt] as number)
    const keySize = bytes[keyAt - 1] as number
    if (
      native.topicSize > 0 &&
      isFolded(bytes, native.topicAt, native.topicSize, bytes, keyAt, keySize)
    ) {
      this.topicBytes = bytes
      this.topicAt = native.topicAt
      this.topicSize = native.topicSize
      this.hasTopic = true
      return
    }
    const { scratch } = this
    let valid = keySize > 0
    for (let i = 0; i < keySize; i++) {
      const byte = bytes[keyAt + i] as number
      if (byte === plus || byte === hash || byte === 0) valid = false
      scratch[i] = byte === dot ? slash : byte
    }
    this.topicBytes = scratch
    this.topicAt = 0
    this.topicSize = keySize
    this.hasTopic = valid && isUtf8(scratch, 0, keySize)
  }
}

const noBytes = Buffer.alloc(0)
const noWords = new Int32Array(0)
