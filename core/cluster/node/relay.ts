// Copies bytes between the socket of a client and the one that leads to the broker, with backpressure.

import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { RoundBudget } from '../../../shared/turns.ts'
import { countPassedBytes } from './buffer-garbage.ts'

/** A socket, or a ShardStream in its place. */
export type SocketLike = Duplex & Pick<Socket, 'destroySoon'>

/** How long a socket may take to accept the last bytes when the other one is done. */
const lingerMs = 10_000
const retryMs = 10
/** A journal reads no more while so many bytes wait for a socket, or for a leader. */
export const queuedBytesMax: number = 512 * 1024
export const heldBytesMax: number = 16 * 1024 * 1024

/**
 * The thread that relays HTTP clients carries all messages and pings too, which have to pass when thousands of those
 * clients send or leave at one moment. A step takes about 0.1 ms.
 */
export const stepsPerRound = 16
const httpBudget = new RoundBudget(stepsPerRound)

/** Like `relay`, but all HTTP clients together get only a few steps in each round of the event loop. */
export function relayHttp(client: Socket, broker: Socket, maySend: () => boolean = always): void {
  relay(client, broker, maySend, httpBudget)
}

/** Nothing is sent to the client while `maySend` returns false. */
export function relay(
  client: SocketLike,
  broker: SocketLike,
  maySend: () => boolean,
  budget?: RoundBudget,
): void {
  copy(client, broker, always, budget)
  copy(broker, client, maySend, budget)
  // A client may close its side and still read. When the broker has closed its side, the connection is over.
  broker.once('end', () => closeLater(client))
}

function copy(
  from: SocketLike,
  to: SocketLike,
  maySend: () => boolean,
  budget?: RoundBudget,
): void {
  const inTurn = (step: () => void) => () => (budget === undefined ? step() : budget.run(step))
  const onEnd = inTurn(() => to.end())
  const onClose = inTurn(() => {
    to.destroySoon()
    closeLater(to)
  })
  if (from.destroyed) onClose()
  from.on('error', () => {}).once('close', onClose)
  if (from.readableEnded) onEnd()
  from.once('end', onEnd)
  to.on('drain', () => from.resume())
  const onChunk = (chunk: Buffer): void => {
    if (!to.write(chunk)) from.pause()
  }
  readWhile(from, maySend, onChunk, budget)
}

/** Reads a socket, and pauses whenever `mayRead` returns false or the `budget` is used up. */
export function readWhile(
  socket: SocketLike,
  mayRead: () => boolean,
  onChunk: (chunk: Buffer) => void,
  budget?: RoundBudget,
): void {
  const resume = (): unknown => socket.destroyed || socket.resume()
  socket.on('data', (chunk: Buffer) => {
    countPassedBytes(chunk.length)
    const isAllowed = mayRead()
    if (isAllowed && budget?.take() !== false) return onChunk(chunk)
    socket.pause().unshift(chunk)
    if (isAllowed) budget?.wait(resume)
    else setTimeout(resume, retryMs)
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
