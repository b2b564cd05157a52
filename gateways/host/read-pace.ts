// Decides how much is read from a connection at a time.
//
// Large reads cost the least for each message, but the thread serves nobody else during the milliseconds
// that thousands of messages take. So reads are shorter while consumers acknowledge, and much shorter
// while a client is interactive: it sends and gets a few messages at a time, and waits in between.

import { readBytesMax, readBytesMin } from './read-buffer.ts'

/** More would not stay in the processor's second-level cache while its messages are parsed. */
const usualReadBytes: number = 256 * 1024
/** Such messages are only copied, and a round of the event loop costs more than that. */
const largeMessageBytes: number = 32 * 1024
/** Some hundred small messages. The thread is busy with them for less than a millisecond. */
const shortReadBytes: number = 32 * 1024
/** Messages are small if they have fewer bytes than this on average. */
const smallMessageBytes = 512
/** A read beside an interactive client has at most so many messages, and bytes: about 50 microseconds. */
const sliceMessages = 64
const sliceBytesMax: number = 64 * 1024

/** An exchange is small if the client sends no more messages than this, and no more bytes go either way. */
const exchangeMessagesMax = 6
const exchangeBytesMax = 2048
/** A client is interactive after so many small exchanges, each within so many milliseconds of the last. */
const exchangesMin = 8
const exchangeGapMs = 250

/** One for each connection. */
export class ReadPace {
  /** The size of the read that comes next. */
  private size: number = usualReadBytes
  /** The average in the last read. */
  private messageBytes: number = smallMessageBytes
  private writtenSinceRead = 0
  private smallExchanges = 0

  get isInteractive(): boolean {
    return this.smallExchanges === exchangesMin
  }

  onWrite(bytes: number): void {
    this.writtenSinceRead = Math.min(this.writtenSinceRead + bytes, readBytesMax)
  }

  /** Other records for the shards count as fractions of `messages`. */
  onRead(bytes: number, messages: number, msSinceLast: number): void {
    const isSmall =
      messages <= exchangeMessagesMax &&
      Math.max(bytes, this.writtenSinceRead) <= exchangeBytesMax &&
      msSinceLast <= exchangeGapMs
    this.smallExchanges = isSmall ? Math.min(this.smallExchanges + 1, exchangesMin) : 0
    this.writtenSinceRead = 0
    this.messageBytes = Math.ceil(bytes / Math.max(1, messages))
  }

  /**
   * Whether a read of this size means that more waits in the kernel. libuv would go on reading, up to 32
   * times, before it looks at any other socket.
   */
  isFull(bytes: number): boolean {
    return bytes >= Math.min(this.size, shortReadBytes)
  }

  /** Chooses the size of the next read, a power of two. */
  next(anyInteractive: boolean, anyAcknowledging: boolean): number {
    if (anyInteractive && !this.isInteractive) {
      const bytes = Math.min(sliceBytesMax, this.messageBytes * sliceMessages)
      this.size = Math.max(readBytesMin, 1 << (31 - Math.clz32(bytes)))
    } else if (this.messageBytes >= largeMessageBytes) {
      this.size = readBytesMax
    } else {
      const isShort = anyAcknowledging && this.messageBytes < smallMessageBytes
      this.size = isShort ? shortReadBytes : usualReadBytes
    }
    return this.size
  }
}
