// Node.js encrypts all of a write at once, and keeps the result until the peer has read it. A large message to many
// slow clients would so be in memory once for each of them, although they share its plain text.

import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Chunks, OnWritten } from '../../../shared/system/node-internals.ts'
import { encryptMany, encryptOne, interceptWrites } from '../../../shared/system/node-internals.ts'

export const partBytes: number = 256 * 1024
/** Parts cost up to a quarter of the throughput, so a thread may have so many bytes in larger writes. */
export const wholeBytesMax: number = 64 * 1024 * 1024
let wholeBytes = 0
/** Each of these encrypts the next part of a socket. */
const waitingParts: (() => void)[] = []
const roundMsMax = 2

/** Beyond `wholeBytesMax`, a TLS socket encrypts a part of a large write only when the kernel has taken the part before. */
export function encryptInParts(socket: Socket): void {
  if (socket instanceof TLSSocket) interceptWrites(socket, writeOne, writeMany)
}

function writeOne(
  this: Socket,
  chunk: Buffer | string,
  encoding: BufferEncoding,
  done: OnWritten,
): void {
  if (chunk.length > partBytes) writeMany.call(this, [{ chunk, encoding }], done)
  else encryptOne(this, chunk, encoding, done)
}

function writeMany(this: Socket, chunks: Chunks, done: OnWritten): void {
  const bytes = chunks.reduce((sum, { chunk }) => sum + chunk.length, 0)
  if (wholeBytes + bytes > wholeBytesMax) return writeParts(this, partsOf(chunks), done)
  wholeBytes += bytes
  encryptMany(this, chunks, (error) => {
    wholeBytes -= bytes
    done(error)
  })
}

function writeParts(socket: Socket, parts: Chunks[], done: OnWritten): void {
  const writeNext = (): void => {
    // The memory of the chunks is used again as soon as the socket is closed.
    if (socket.destroyed) done()
    else encryptMany(socket, parts.shift() as Chunks, onWritten)
  }
  const onWritten: OnWritten = (error) => {
    if (error || parts.length === 0) done(error)
    else if (waitingParts.push(writeNext) === 1) setImmediate(writeWaitingParts, performance.now())
  }
  writeNext()
}

/** The parts of hundreds of sockets are due together, so they get only as much time as the rest of the round took. */
function writeWaitingParts(plannedAt: number): void {
  const start = performance.now()
  const until = start + Math.min(start - plannedAt, roundMsMax)
  do {
    // It leaves the list only afterwards, so that a write that ends at once plans no second round.
    waitingParts[0]?.()
    waitingParts.shift()
  } while (waitingParts.length > 0 && performance.now() < until)
  if (waitingParts.length > 0) setImmediate(writeWaitingParts, performance.now())
}

function partsOf(chunks: Chunks): Chunks[] {
  let part: Chunks = []
  let room = partBytes
  const parts = [part]
  for (let { chunk, encoding } of chunks) {
    if (typeof chunk === 'string') chunk = Buffer.from(chunk, encoding)
    while (chunk.length > room) {
      part.push({ chunk: chunk.subarray(0, room), encoding })
      chunk = chunk.subarray(room)
      part = []
      parts.push(part)
      room = partBytes
    }
    part.push({ chunk, encoding })
    room -= chunk.length
  }
  return parts
}
