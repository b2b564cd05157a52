// Decides how much is read from a connection at a time, and how much of that its session gets at once.
//
// Large reads cost the least for each message, but the thread serves nobody else during the milliseconds
// that thousands of messages take. So reads are shorter while consumers acknowledge. And they are handled
// in steps while a client is interactive: it sends and gets a few messages at a time, and waits in between.

import { readBytesMax, readBytesMin } from '../read-buffer.ts'
import { interactiveMemoryMs } from './slice-scheduler.ts'

/** More would not stay in the processor's second-level cache while its messages are parsed. */
const usualReadBytes: number = 256 * 1024
/** Such messages are only copied, and a round of the event loop costs more than that. */
const largeMessageBytes: number = 32 * 1024
/** Some hundred small messages. The thread is busy with them for less than a millisecond. */
const shortReadBytes: number = readBytesMin
/** Messages are small if they have fewer bytes than this on average. */
const smallMessageBytes = 512
/** The size of a step is doubled or halved until it takes between these times, in milliseconds. */
const stepMsMin = 0.2
const stepMsMax = 0.5
/** It takes so many slow steps in a row, since a single one may have been preempted. */
const slowStepsMin = 4
/** Below this, the cost of a step is that of its system calls. */
const stepBytesMin = 4096
/** A whole TLS record, which is the most that one read from such a socket gives. */
const bulkReadBytes: number = 16 * 1024

/** An exchange is small if the client sends no more messages than this, and no more bytes go either way. */
const exchangeMessagesMax = 6
const exchangeBytesMax = 2048
/** A client is interactive after so many small exchanges, each within so many milliseconds of the last. */
const exchangesMin = 8
const exchangeGapMs = 250
/**
 * A client that sends a batch of messages or acknowledgements does not wait for each answer, even if it writes them one
 * by one and most of its reads are small. So it does not count as interactive for so many milliseconds after a batch.
 */
export const batchMemoryMs = 100
/** It stays interactive if a read has no more than one small exchange for each span of so many milliseconds. */
const delayedExchangeMs = 4
/** A large exchange counts so many up, and a small one counts one down. The upper half means bulk. */
const largeExchangeScore = 4
const bulkScoreMax = 64

/** One for each connection. */
export class ReadPace {
  /** How many bytes the session gets in one step. */
  stepBytes: number = stepBytesMin
  /** The average in the last read. */
  private messageBytes: number = smallMessageBytes
  private writtenSinceRead = 0
  private smallExchanges = 0
  private lastGapMs = 0
  private bulkScore = 0
  private slowSteps = 0
  private msSinceBatch: number = batchMemoryMs

  get isInteractive(): boolean {
    return this.smallExchanges === exchangesMin && !this.sendsBatches
  }

  get sendsBatches(): boolean {
    return this.msSinceBatch < batchMemoryMs
  }

  /** Whether a read of this size gives way to interactive clients. A short burst does not. */
  isBulk(bytes: number): boolean {
    return (this.bulkScore > bulkScoreMax / 2 && !this.isInteractive) || bytes >= bulkReadBytes
  }

  /** Whether a read of this size can be the small messages of an interactive client, added up during a stall. */
  isBacklog(bytes: number, msSinceLast: number): boolean {
    return (
      this.isInteractive &&
      msSinceLast <= interactiveMemoryMs &&
      bytes <= this.exchangesIn(msSinceLast) * exchangeBytesMax
    )
  }

  /** The exchanges of a client that is kept waiting add up, and so do the answers before its next read. */
  private exchangesIn(msSinceLast: number): number {
    const waitedMs = this.isInteractive ? Math.max(msSinceLast, this.lastGapMs) : 0
    return Math.max(1, waitedMs / delayedExchangeMs)
  }

  onStep(ms: number): void {
    this.slowSteps = ms > stepMsMax ? this.slowSteps + 1 : 0
    if (this.slowSteps >= slowStepsMin) this.stepBytes = Math.max(stepBytesMin, this.stepBytes / 2)
    else if (ms < stepMsMin) this.stepBytes = Math.min(usualReadBytes, this.stepBytes * 2)
  }

  onWrite(bytes: number): void {
    this.writtenSinceRead = Math.min(this.writtenSinceRead + bytes, readBytesMax)
  }

  /** Other records for the shards count as fractions of `messages`. For a backlog, only they are judged, since a stall delays reads and answers. */
  onRead(bytes: number, messages: number, msSinceLast: number, isBacklog = false): void {
    const exchanges = this.exchangesIn(msSinceLast)
    const areFew = messages <= exchanges * exchangeMessagesMax
    this.msSinceBatch = areFew ? Math.min(this.msSinceBatch + msSinceLast, batchMemoryMs) : 0
    const isSmall =
      areFew &&
      (isBacklog || Math.max(bytes, this.writtenSinceRead) <= exchanges * exchangeBytesMax)
    this.lastGapMs = Math.round(Math.min(msSinceLast, exchangeGapMs))
    const isSoon = isBacklog || msSinceLast <= exchangeGapMs
    this.smallExchanges = isSoon && isSmall ? Math.min(this.smallExchanges + 1, exchangesMin) : 0
    const score = isSoon ? this.bulkScore + (isSmall ? -1 : largeExchangeScore) : 0
    this.bulkScore = Math.max(0, Math.min(score, bulkScoreMax))
    this.writtenSinceRead = 0
    this.messageBytes = Math.ceil(bytes / Math.max(1, messages))
  }

  /**
   * Whether a read of this size means that more waits in the kernel. libuv would go on reading, up to 32
   * times, before it looks at any other socket.
   */
  isFull(bytes: number): boolean {
    return bytes >= shortReadBytes
  }

  /** Chooses the size of the next read, a power of two. */
  next(isSlicing: boolean, anyAcknowledging: boolean): number {
    if (isSlicing) return Math.max(shortReadBytes, this.stepBytes)
    if (this.messageBytes >= largeMessageBytes) return readBytesMax
    const isShort = anyAcknowledging && this.messageBytes < smallMessageBytes
    return isShort ? shortReadBytes : usualReadBytes
  }
}
