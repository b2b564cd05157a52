// A client of the stream protocol, with as much of it as a migration needs.

import type { LinkUri } from '../../../../shared/links/uri.ts'
import { Code, Key, responseBit } from '../../../stream/codec/commands.ts'
import { FieldReader, FrameReader } from '../../../stream/codec/frame-reader.ts'
import { FrameWriter } from '../../../stream/codec/frame-writer.ts'
import type { ClientProtocol, ClientSocket } from '../../ends/client-socket.ts'
import { heartbeatOf, openSocket } from '../../ends/client-socket.ts'
import type { Attempt } from '../../runtime/attempt.ts'

type Fill = (frame: FrameWriter) => unknown

const explanations: Readonly<Record<number, string>> = {
  [Code.noStream]: 'it has no such stream',
  [Code.streamUnavailable]: 'the stream is down, or has no replica on that node',
  [Code.authenticationFailure]: 'the password is wrong',
  [Code.loopbackOnly]: 'the user may log in only from its own machine',
  [Code.vhostAccessFailure]: 'the user has no access to the vhost',
  [Code.accessRefused]: 'the user lacks a permission',
}

export async function connectStream(
  attempt: Attempt,
  uri: LinkUri,
  vhost: string,
): Promise<StreamConnection> {
  const connection = await openSocket(attempt, uri, (socket) => new StreamConnection(socket))
  await connection.open(vhost)
  return connection
}

export class StreamConnection implements ClientProtocol {
  readonly name = 'stream protocol'
  readonly heartbeatFrame: Uint8Array = Uint8Array.of(0, 0, 0, 4, 0, Key.heartbeat, 0, 1)
  readonly socket: ClientSocket
  /** By their keys: who gets the frames that answer no request. The fields last only for the call. */
  readonly listeners: Map<number, (fields: FieldReader) => void> = new Map()
  /** The largest frame that the other side takes. */
  frameMax = 0
  private readonly frames: FrameReader = new FrameReader(0)
  private readonly fields: FieldReader = new FieldReader()
  private readonly requests: Map<number, (fields: FieldReader) => void> = new Map()
  private lastCorrelation = 0
  /** New memory for each chunk would keep the collector busy, and a stream that is idle should keep none. */
  private memory: WeakRef<Buffer> | undefined

  constructor(socket: ClientSocket) {
    this.socket = socket
    this.frames.allocate = (size) => this.memoryFor(size)
    this.listeners.set(Key.metadataUpdate, () => socket.fail('the stream was deleted, or is down'))
    this.listeners.set(Key.close, (fields) => {
      fields.take(6)
      socket.end(`it has closed the connection: ${fields.string()}`)
    })
  }

  async open(vhost: string): Promise<void> {
    const { attempt, uri } = this.socket
    const tuned = new Promise<number>((resolve) => {
      this.listeners.set(Key.tune, (fields) => resolve(fields.u32()))
    })
    const properties = Object.entries({ product: 'Warren', connection_name: attempt.title })
    await this.ask(Key.peerProperties, (frame) => frame.pairs(properties))
    await this.ask(Key.saslHandshake, () => undefined)
    const login = `\0${uri.user}\0${uri.password}`
    // Bytes are written as a string is, but their size has 32 bits.
    await this.ask(Key.saslAuthenticate, (frame) => frame.string('PLAIN').u16(0).string(login))
    const offered = await tuned
    const seconds = heartbeatOf(uri)
    this.frameMax = offered || Number.POSITIVE_INFINITY
    this.send(Key.tune, (frame) => frame.u32(offered).u32(seconds))
    await this.ask(Key.open, (frame) => frame.string(vhost))
    this.socket.onOpen(seconds * 1000, seconds * 1000)
    // Brokers log a connection that just ends as an error.
    attempt.defer(() =>
      Promise.race([
        this.ask(Key.close, (frame) => frame.u16(Code.ok).string('')).then(() => this.socket.end()),
        this.socket.ended,
      ]),
    )
  }

  send(key: number, fill: Fill): void {
    const frame = new FrameWriter(this.socket.out).begin(key)
    fill(frame)
    frame.send()
    this.socket.attempt.host.flushSoon()
  }

  /** Gives the fields behind the code of the response, and undefined if no offset is stored. Rejects if it is refused. */
  ask(key: number, fill: Fill): Promise<FieldReader | undefined> {
    const correlation = ++this.lastCorrelation
    this.send(key, (frame) => fill(frame.u32(correlation)))
    return new Promise((resolve, reject) => {
      this.requests.set(correlation, (fields) => {
        const code = fields.u16()
        const rest = new FieldReader()
        rest.set(
          Buffer.from(fields.bytes.subarray(fields.at, fields.end)),
          0,
          fields.end - fields.at,
        )
        if (code === Code.ok) resolve(rest)
        else if (code === Code.noOffset) resolve(undefined)
        else reject(new Error(`${this.socket.uri.shown}: ${explain(code)}`))
      })
    })
  }

  onBytes(chunk: Buffer): void {
    const { fields, frames, requests } = this
    frames.push(chunk)
    while (frames.next() === 'frame') {
      fields.set(frames.bytes, frames.at, frames.end)
      const key = fields.u16()
      fields.u16()
      if ((key & responseBit) === 0 || key === (Key.credit | responseBit))
        this.listeners.get(key)?.(fields)
      else {
        const correlation = fields.u32()
        requests.get(correlation)?.(fields)
        requests.delete(correlation)
      }
    }
    fields.clear()
  }

  private memoryFor(size: number): Buffer {
    const last = this.memory?.deref()
    if (last !== undefined && last.length >= size) return last
    const memory = Buffer.allocUnsafeSlow(size)
    this.memory = new WeakRef(memory)
    return memory
  }
}

export function explain(code: number): string {
  return explanations[code] ?? `it has refused with the code ${code} of the stream protocol`
}
