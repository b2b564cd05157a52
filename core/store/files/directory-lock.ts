// Keeps a second process out of a data directory, by a lock on a file (see file-lock.ts). The owner also listens on a
// Unix socket, which tells its process number and serves backups. That socket cannot be the lock: seen from another
// machine, nobody listens on it.

import { createHash } from 'node:crypto'
import { closeSync, openSync, realpathSync, rmSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import { createConnection, createServer } from 'node:net'
import { join } from 'node:path'
import { lockFile } from './file-lock.ts'

const socketName = 'lock'
const fileName = 'lock-file'
export const lockNames: readonly string[] = [socketName, fileName]
/**
 * Milliseconds to wait for the owner's process number. The owner counts as alive even if it doesn't
 * answer.
 */
const answerMs = 500

/** Hands over the clients of the lock's socket, after they were told the process number (see core/node/backup/). */
export type ServeClients = (onClient: (socket: Socket) => void) => void

export interface HeldLock {
  readonly kind: 'locked'
  readonly release: () => void
  /** Undefined if the file system has no sockets. */
  readonly serve: ServeClients | undefined
}

/** Another process has the lock. `pid` is undefined if it did not tell its number, as on another machine. */
interface Busy {
  readonly kind: 'busy'
  readonly pid: number | undefined
}

/** This file system has no locks that all of its users would see. */
interface Unsupported {
  readonly kind: 'unsupported'
  readonly reason: string
}

export type LockOutcome = HeldLock | Busy | Unsupported

/** Locks an existing directory until `release` or the end of the process. */
export async function lockDirectory(dir: string): Promise<LockOutcome> {
  const lock = lockFile(join(dir, fileName))
  if (lock.kind === 'unsupported') return lock
  // A running broker of release 7094209 or 7c31f837 has only the socket.
  const owner = await ask(connectToOwner(dir))
  if (lock.kind === 'busy' || owner !== 'dead') {
    if (lock.kind === 'locked') lock.release()
    return { kind: 'busy', pid: typeof owner === 'number' ? owner : undefined }
  }
  const socket = await listenAsOwner(dir)
  const release = (): void => {
    socket?.close()
    lock.release()
  }
  return { kind: 'locked', release, serve: socket?.serve }
}

/** Replaces the socket of a directory that no other process uses. Undefined if the file system refuses one. */
export async function listenAsOwner(
  dir: string,
): Promise<{ readonly serve: ServeClients; readonly close: () => void } | undefined> {
  const address = addressOf(dir)
  try {
    if (process.platform !== 'win32') rmSync(address.path, { force: true })
    const server = (await listen(address.path)).unref()
    return {
      serve: (onClient) => server.off('connection', hangUp).on('connection', onClient),
      close: () => {
        server.close()
        address.close()
      },
    }
  } catch {
    address.close()
    return undefined
  }
}

/** Connects to the process that has locked a directory. */
export function connectToOwner(dir: string): Socket {
  const { path, close } = addressOf(dir)
  return createConnection(path).once('close', close)
}

function hangUp(socket: Socket): void {
  socket.resume().end()
}

/** The path of a socket may have only 107 bytes. Through /proc, that of a directory is short until `close`. */
function addressOf(dir: string): { readonly path: string; readonly close: () => void } {
  if (process.platform === 'win32') return { path: pipeOf(dir), close: () => {} }
  if (process.platform !== 'linux') return { path: join(dir, socketName), close: () => {} }
  const handle = openSync(dir, 'r')
  return { path: `/proc/self/fd/${handle}/${socketName}`, close: () => closeSync(handle) }
}

function listen(path: string): Promise<Server> {
  const server = createServer((socket) => {
    socket.on('error', () => {})
    socket.write(`${process.pid}\n`)
  }).on('connection', hangUp)
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(path, () => resolve(server))
  })
}

/** Asks the process at the other end for its number. */
function ask(socket: Socket): Promise<number | 'silent' | 'dead'> {
  return new Promise((resolve) => {
    let text = ''
    // If this process stalls, an earlier timer would fire before the refusal that says that nobody is there.
    socket.once('connect', () => socket.setTimeout(answerMs, () => socket.destroy()))
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1')
      if (text.endsWith('\n')) socket.destroy()
    })
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      // These come from a socket of another user, and from one with a full backlog.
      resolve(code === 'EACCES' || code === 'EAGAIN' ? 'silent' : 'dead')
    })
    socket.on('close', () => resolve(Number.parseInt(text, 10) || 'silent'))
  })
}

function pipeOf(dir: string): string {
  const hash = createHash('sha256').update(realpathSync(dir).toLowerCase()).digest('hex')
  return `\\\\.\\pipe\\warren-${hash}`
}
