// The large chunks that a thread has read lately. Readers that are close to each other share them, and their memory
// is used again: a new buffer for each chunk would make V8 collect the whole heap many times a second.

import { Buffer } from 'node:buffer'
import type { ReadAt } from '../../../shared/stream/read-window.ts'
import type { Outbox } from '../../host/protocol.ts'

/** A single chunk may exceed this. */
export const cacheBytesMax: number = 8 * 1024 * 1024

export class CachedChunk {
  readonly fd: number
  readonly position: number
  readonly memory: Buffer
  /** How many sockets have still to take it. */
  senders = 0
  private readonly bytes: Buffer

  constructor(fd: number, position: number, memory: Buffer, size: number) {
    this.fd = fd
    this.position = position
    this.memory = memory
    this.bytes = memory.subarray(0, size)
  }

  sendTo(out: Pick<Outbox, 'view'>): void {
    this.senders++
    out.view(this.bytes, () => this.senders--)
  }
}

export class ChunkCache {
  private readonly readAt: ReadAt
  /** The oldest is first. */
  private readonly chunks = new Set<CachedChunk>()
  private bytes = 0

  constructor(readAt: ReadAt) {
    this.readAt = readAt
  }

  /** The chunk has to be sent before the next is read. Undefined if the file does not have all of it. */
  read(fd: number, position: number, size: number): CachedChunk | undefined {
    for (const chunk of this.chunks)
      if (chunk.position === position && chunk.fd === fd) return chunk
    const memory = this.takeMemory(size > cacheBytesMax ? size : 2 ** Math.ceil(Math.log2(size)))
    if (this.readAt(fd, memory, 0, size, position) < size) return undefined
    const chunk = new CachedChunk(fd, position, memory, size)
    this.chunks.add(chunk)
    this.bytes += memory.length
    return chunk
  }

  /** The file is closed, and its number can be given to another one. */
  forget(fd: number): void {
    for (const chunk of this.chunks) if (chunk.fd === fd) this.remove(chunk)
  }

  private takeMemory(size: number): Buffer {
    const isFull = (): boolean => this.bytes + size > cacheBytesMax
    if (isFull()) {
      for (const chunk of this.chunks) {
        if (chunk.senders > 0 || chunk.memory.length !== size) continue
        this.remove(chunk)
        return chunk.memory
      }
      for (const chunk of this.chunks) if (isFull()) this.remove(chunk)
    }
    return Buffer.allocUnsafeSlow(size)
  }

  private remove(chunk: CachedChunk): void {
    this.chunks.delete(chunk)
    this.bytes -= chunk.memory.length
  }
}
