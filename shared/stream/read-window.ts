// The part of a file that a reader is in. Readers go from chunk to chunk, and in a stream with
// little traffic chunks are small. So more is read from the file than is asked for, and the next
// steps find it in memory.

import { Buffer } from 'node:buffer'

/** Reads up to `size` bytes of a file at `position` into `bytes[at..]`; returns how many there were. */
export type ReadAt = (
  fd: number,
  bytes: Buffer,
  at: number,
  size: number,
  position: number,
) => number

/**
 * A buffer up to this size is used again. Readers may still refer to an old one, and an idle thread collects no
 * garbage, so one for each reader of a large message could keep the memory alarm on.
 */
const keptBytesMax = 32 * 1024 * 1024

export class ReadWindow {
  /** The bytes that were read. They are there until the next `find`. */
  bytes: Buffer
  private readonly readAt: ReadAt
  private readonly bytesMin: number
  private fd: number
  private position: number
  private size: number

  /** Each time, at least `bytesMin` bytes are read, if there are so many. */
  constructor(readAt: ReadAt, bytesMin: number) {
    this.bytes = Buffer.alloc(0)
    this.readAt = readAt
    this.bytesMin = bytesMin
    this.fd = -1
    this.position = 0
    this.size = 0
  }

  // HOT: once per entry read
  /**
   * Reads `size` bytes at `position` of a file, and gives their index in `bytes`; -1 if there are
   * not so many. Nothing from `limit` on is read, since it may still change. A reader who expects to need less than
   * usual gives its own `bytesMin`.
   */
  find(
    fd: number,
    position: number,
    size: number,
    limit: number,
    bytesMin: number = this.bytesMin,
  ): number {
    const at = position - this.position
    if (fd === this.fd && at >= 0 && at + size <= this.size) return at
    return this.load(fd, position, size, Math.min(Math.max(size, bytesMin), limit - position))
  }

  /** How many bytes there are from that index on. */
  behind(index: number): number {
    return this.size - index
  }

  /** The file is closed, and its number can be given to another one. */
  forget(fd: number): void {
    if (this.fd === fd) this.fd = -1
  }

  private load(fd: number, position: number, size: number, wanted: number): number {
    if (wanted < size) return -1
    const { length } = this.bytes
    if (wanted > length || length > Math.max(4 * wanted, keptBytesMax))
      this.bytes = Buffer.allocUnsafeSlow(Math.max(wanted, Math.min(2 * length, keptBytesMax)))
    this.fd = -1
    this.size = this.readAt(fd, this.bytes, 0, wanted, position)
    this.fd = fd
    this.position = position
    return this.size < size ? -1 : 0
  }
}
