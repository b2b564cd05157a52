// Reads what a nats-server sends to a client: lines of text, and behind some of them the bytes of a message.
// The socket reads a large message straight into the buffer that keeps it.

export interface NatsMessage {
  readonly subject: string
  /** The lines of the header, or nothing. */
  readonly header: string
  readonly data: Buffer
}

export interface NatsEvents {
  /** `subscription` is the number that the client has given to it. */
  onMessage(subscription: number, message: NatsMessage): void
  /** Any other line, such as `PING`. */
  onLine(line: string): void
}

interface BegunMessage {
  readonly subscription: number
  readonly subject: string
  readonly headerBytes: number
  /** Header, data, and the end of the line behind them. */
  readonly bytes: Buffer
  filled: number
}

/** The longest line. What comes behind a line in the same read is copied, so this is small. */
const lineBytesMax = 16 * 1024
const lineEnd = '\r\n'
/** The `max_payload` of our servers. */
export const payloadBytesMax: number = 8 * 1024 * 1024

export class NatsReader {
  private readonly events: NatsEvents
  private readonly lines: Buffer = Buffer.allocUnsafeSlow(lineBytesMax)
  private filled = 0
  private message: BegunMessage | undefined

  constructor(events: NatsEvents) {
    this.events = events
  }

  /** Where the next bytes have to go. */
  room(): Buffer {
    const { message } = this
    return message?.bytes.subarray(message.filled) ?? this.lines.subarray(this.filled)
  }

  /** So many bytes were put into the last `room`. Returns false if they are not of the protocol. */
  onRead(size: number): boolean {
    if (this.message !== undefined) {
      this.advance(this.message, size)
      return true
    }
    const bytes = this.lines.subarray(0, this.filled + size)
    let at = 0
    for (let end = bytes.indexOf(10); end >= 0; end = bytes.indexOf(10, at)) {
      const line = bytes.toString('latin1', at, end - 1)
      at = end + 1
      if (!line.startsWith('MSG ') && !line.startsWith('HMSG ')) {
        this.events.onLine(line)
        continue
      }
      const message = beginMessage(line)
      if (message === undefined) return false
      const copied = bytes.copy(message.bytes, 0, at)
      at += copied
      this.advance(message, copied)
    }
    this.filled = bytes.copy(bytes, 0, at)
    return this.filled < lineBytesMax
  }

  private advance(message: BegunMessage, size: number): void {
    const { subscription, subject, headerBytes, bytes } = message
    message.filled += size
    this.message = message.filled < bytes.length ? message : undefined
    if (this.message !== undefined) return
    const header = bytes.toString('latin1', 0, headerBytes)
    const data = bytes.subarray(headerBytes, -lineEnd.length)
    this.events.onMessage(subscription, { subject, header, data })
  }
}

/** The line is `MSG subject subscription [reply] size` or `HMSG subject subscription [reply] header-size size`. */
function beginMessage(line: string): BegunMessage | undefined {
  const fields = line.split(' ')
  const [verb, subject = '', subscription] = fields
  const size = Number(fields.at(-1))
  const headerBytes = verb === 'HMSG' ? Number(fields.at(-2)) : 0
  const isValid = Number.isInteger(size) && headerBytes >= 0 && headerBytes <= size
  if (!isValid || size > payloadBytesMax) return undefined
  // The data has to begin at a multiple of four, or a block would be copied before it can be read as words.
  const padding = -headerBytes & 3
  const bytes = Buffer.allocUnsafe(padding + size + lineEnd.length).subarray(padding)
  return { subscription: Number(subscription), subject, headerBytes, bytes, filled: 0 }
}
