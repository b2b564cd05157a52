// Keeps a second process out of a data directory. The lock is a Unix socket on which the owner
// listens. The kernel closes it when the process ends, so a lock that was left behind is easy to
// recognize. Process numbers would not do: containers can share a directory and have process
// numbers of their own.

import { createHash, randomBytes } from 'node:crypto'
import { closeSync, linkSync, openSync, realpathSync, renameSync, rmSync, statSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import { createConnection, createServer } from 'node:net'
import { join } from 'node:path'

const lockName = 'lock'
/** Two processes that start at the same time may get in each other's way, but hardly this often. */
const attemptsMax = 10
/**
 * Milliseconds to wait for the owner's process number. The owner counts as alive even if it doesn't
 * answer.
 */
const answerMs = 500

/** Hands over the clients of the lock's socket, after they were told the process number (see core/backup/). */
export type ServeClients = (onClient: (socket: Socket) => void) => void

export type LockOutcome =
  | { readonly kind: 'locked'; readonly release: () => void; readonly serve: ServeClients }
  /** Another process has the lock. `pid` is undefined if it did not tell its number. */
  | { readonly kind: 'busy'; readonly pid: number | undefined }
  /** This file system has no sockets, so nothing keeps a second process out. */
  | { readonly kind: 'unsupported'; readonly reason: string }

/** Locks an existing directory until `release` or the end of the process. */
export async function lockDirectory(dir: string): Promise<LockOutcome> {
  if (process.platform === 'win32') return lockByPipe(dir)
  const { base, close } = shortPath(dir)
  const path = join(base, lockName)
  const own = join(base, `${lockName}-${randomBytes(6).toString('hex')}`)
  let server: Server
  try {
    server = await listen(own)
  } catch (error) {
    close()
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EACCES' || code === 'EROFS') throw error
    return { kind: 'unsupported', reason: String(code) }
  }
  const outcome = await publish(own, path)
  if (outcome !== 'ours') {
    server.close()
    close()
    return outcome
  }
  server.unref()
  const release = (): void => {
    rmSync(path, { force: true })
    server.close()
    close()
  }
  return locked(server, release)
}

/** Connects to the process that has locked a directory. */
export function connectToOwner(dir: string): Socket {
  if (process.platform === 'win32') return createConnection(pipeOf(dir))
  const { base, close } = shortPath(dir)
  return createConnection(join(base, lockName)).once('close', close)
}

function locked(server: Server, release: () => void): LockOutcome {
  const serve: ServeClients = (onClient) =>
    server.off('connection', hangUp).on('connection', onClient)
  return { kind: 'locked', release, serve }
}

function hangUp(socket: Socket): void {
  socket.resume().end()
}

/** The path of a socket may have only 107 bytes. Through /proc, that of a directory is short until `close`. */
function shortPath(dir: string): { readonly base: string; readonly close: () => void } {
  if (process.platform !== 'linux') return { base: dir, close: () => {} }
  const handle = openSync(dir, 'r')
  return { base: `/proc/self/fd/${handle}`, close: () => closeSync(handle) }
}

/** Gives our socket the name of the lock, which only one file can have. */
async function publish(own: string, path: string): Promise<'ours' | LockOutcome> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    try {
      linkSync(own, path)
      rmSync(own, { force: true })
      return 'ours'
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'EEXIST') return { kind: 'unsupported', reason: String(code) }
    }
    const inode = inodeOf(path)
    const owner = await ask(path)
    if (owner !== 'dead') return { kind: 'busy', pid: owner === 'silent' ? undefined : owner }
    removeDead(path, `${own}-old`, inode)
  }
  return { kind: 'busy', pid: undefined }
}

/**
 * Removes the lock of a process that has ended. If another process has replaced it meanwhile, the
 * new one is put back.
 */
function removeDead(path: string, aside: string, inode: number | undefined): void {
  try {
    renameSync(path, aside)
    if (inodeOf(aside) !== inode) linkSync(aside, path)
    rmSync(aside, { force: true })
  } catch {
    // Another process was faster. The next attempt finds what it has done.
  }
}

function inodeOf(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.ino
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

/** Asks the process that listens at `path` for its number. */
function ask(path: string): Promise<number | 'silent' | 'dead'> {
  return new Promise((resolve) => {
    const socket = createConnection(path)
    let text = ''
    socket.setTimeout(answerMs, () => socket.destroy())
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1')
      if (text.endsWith('\n')) socket.destroy()
    })
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      resolve(code === 'ECONNREFUSED' || code === 'ENOENT' ? 'dead' : 'silent')
    })
    socket.on('close', () => resolve(Number.parseInt(text, 10) || 'silent'))
  })
}

/**
 * Locks with a named pipe: Windows closes it when its process ends, and only one process can create
 * it.
 */
async function lockByPipe(dir: string): Promise<LockOutcome> {
  const path = pipeOf(dir)
  try {
    const server = await listen(path)
    server.unref()
    return locked(server, () => void server.close())
  } catch {
    const owner = await ask(path)
    return { kind: 'busy', pid: typeof owner === 'number' ? owner : undefined }
  }
}

function pipeOf(dir: string): string {
  const hash = createHash('sha256').update(realpathSync(dir).toLowerCase()).digest('hex')
  return `\\\\.\\pipe\\warren-${hash}`
}
