// Copies of chunks that have to wait while the read buffer is used again. Their memory is recycled: V8
// answers hundreds of megabytes of new buffers a second with several full garbage collections.

import { readBytesMin } from './read-buffer.ts'

/** A connection has up to two chunks waiting, and gives one back before it takes the next. */
const sparesMax = 4

const spares: ArrayBufferLike[] = []
const recyclable = new WeakSet<ArrayBufferLike>()

export function copyChunk(chunk: Buffer): Buffer {
  const { length } = chunk
  // Only a read that has filled its buffer has a size that comes again.
  if (length % readBytesMin !== 0) return Buffer.from(chunk)
  const at = spares.findIndex(({ byteLength }) => byteLength === length)
  const [spare] = at < 0 ? [] : spares.splice(at, 1)
  const copy = spare === undefined ? Buffer.allocUnsafeSlow(length) : Buffer.from(spare)
  recyclable.add(copy.buffer)
  chunk.copy(copy)
  return copy
}

/** Takes back the copy that `lastPiece` is the end of. Other memory is left alone. */
export function recycleChunk(lastPiece: Buffer): void {
  const { buffer } = lastPiece
  if (recyclable.delete(buffer) && spares.push(buffer) > sparesMax) spares.shift()
}
