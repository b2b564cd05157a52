// Messages between nodes: msgpack behind its size (u32). Nothing is read beyond a frame, so a connection can
// go on with other bytes.

import type { Duplex } from 'node:stream'
import { pack, unpack } from '../../../shared/bus/control.ts'

const frameBytesMax = 1024 * 1024

export function frameOf(value: unknown): Buffer {
  const frame = Buffer.concat([Buffer.alloc(4), pack(value)])
  frame.writeUInt32LE(frame.length - 4)
  return frame
}

/** Resolves when the system has taken the frame. */
export function writeFrame(socket: Duplex, value: unknown): Promise<void> {
  const frame = frameOf(value)
  return new Promise((resolve, reject) => {
    socket.write(frame, (error) => (error ? reject(error) : resolve()))
  })
}

/** The other side has proved that it knows the secret, so the shape of its frames is trusted. */
export async function readFrame<T>(socket: Duplex, bytesMax: number = frameBytesMax): Promise<T> {
  const size = (await readBytes(socket, 4)).readUInt32LE()
  if (size === 0 || size > bytesMax) throw new Error(`a frame of ${size} bytes is not valid`)
  return unpack<T>(await readBytes(socket, size))
}

/** The owner of a folder's socket sends a line with its process id before any frame (see directory-lock.ts). */
export async function skipGreeting(socket: Duplex): Promise<void> {
  while (String(await readBytes(socket, 1)) !== '\n');
}

export function readBytes(socket: Duplex, size: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const bytes: Buffer | null = socket.read(size)
      if (bytes === null && socket.readable) return
      socket.off('readable', look).off('end', look).off('close', look)
      if (bytes?.length === size) resolve(bytes)
      else reject(socket.errored ?? new Error('the connection was closed'))
    }
    socket.on('readable', look).on('end', look).on('close', look)
    look()
  })
}
