// Copies bytes between the socket of a client and the one that leads to the broker, with backpressure.

import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { countPassedBytes } from './buffer-garbage.ts'

/** A socket, or a ShardStream in its place. */
export type SocketLike = Duplex & Pick<Socket, 'destroySoon'>

/** How long a socket may take to accept the last bytes when the other one is done. */
const lingerMs = 10_000
const retryMs = 10
/** A journal reads no more while so many bytes wait for a socket, or for a leader. */
export const queuedBytesMax: number = 512 * 1024
export const heldBytesMax: number = 16 * 1024 * 1024

/** Nothing is sent to the client while `maySend` returns false. */
export function relay(
  client: SocketLike,
  broker: SocketLike,
  maySend: () => boolean = always,
): void {
  copy(client, broker, always)
  copy(broker, client, maySend)
  // A client may close its side and still read. When the broker has closed its side, the connection is over.
  broker.once('end', () => closeLater(client))
}

function copy(from: SocketLike, to: SocketLike, maySend: () => boolean): void {
  const onClose = (): void => {
    to.destroySoon()
    closeLater(to)
  }
  if (from.destroyed) onClose()
  from.on('error', () => {}).once('close', onClose)
  if (from.readableEnded) to.end()
  from.once('end', () => to.end())
  to.on('drain', () => from.resume())
  readWhile(from, maySend, (chunk) => {
    if (!to.write(chunk)) from.pause()
  })
}

/** Reads a socket, and pauses whenever `mayRead` returns false. */
export function readWhile(
  socket: SocketLike,
  mayRead: () => boolean,
  onChunk: (chunk: Buffer) => void,
): void {
  socket.on('data', (chunk: Buffer) => {
    countPassedBytes(chunk.length)
    if (mayRead()) return onChunk(chunk)
    socket.pause().unshift(chunk)
    setTimeout(() => socket.destroyed || socket.resume(), retryMs)
  })
  // After a frame was read from it, a socket can flow only from the next tick on.
  process.nextTick(() => socket.resume())
}

export function writeAll(socket: SocketLike | undefined, pieces: readonly Uint8Array[]): void {
  if (socket?.writable !== true) return
  socket.cork()
  for (const piece of pieces) socket.write(piece)
  socket.uncork()
}

function closeLater(socket: SocketLike): void {
  if (socket.destroyed) return
  const timer = setTimeout(() => socket.destroy(), lingerMs)
  socket.once('close', () => clearTimeout(timer))
}

function always(): boolean {
  return true
}
