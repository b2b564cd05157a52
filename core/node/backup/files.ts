// Reads and writes the files of a backup, piece by piece and with checksums.

import type { Hash } from 'node:crypto'
import { createHash } from 'node:crypto'
import { closeSync, fdatasyncSync, linkSync, openSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { lockNames } from '../../store/files/directory-lock.ts'
import { nodeDisk } from '../../store/files/disk.ts'
import { requireRoom } from '../../store/files/free-space.ts'
import { giveToOwnerOf } from '../../store/files/owner.ts'

const pieceBytes = 1024 * 1024
/** One large sync would hold up those of a broker on the same disk. */
const bytesPerSync = 16 * pieceBytes

/** The first `size` bytes of a file. Nothing is read before the first piece is asked for. */
export function* readPieces(fd: number, size: number): Generator<Buffer> {
  for (let at = 0; at < size; at += pieceBytes) {
    const piece = Buffer.allocUnsafe(Math.min(pieceBytes, size - at))
    if (nodeDisk.read(fd, piece, 0, piece.length, at) < piece.length)
      throw new Error('a file has become shorter while it was copied')
    yield piece
  }
}

export function* readFile(path: string, size: number): Generator<Buffer> {
  const fd = openSync(path, 'r')
  try {
    yield* readPieces(fd, size)
  } finally {
    closeSync(fd)
  }
}

/** The SHA-256 of all pieces, in hex. */
export function checksumOf(pieces: Iterable<Buffer>, onPiece?: () => void): string {
  const hash = createHash('sha256')
  for (const piece of pieces) {
    hash.update(piece)
    onPiece?.()
  }
  return hash.digest('hex')
}

/** A folder that is empty at first, and is filled completely or not at all. */
export class TargetFolder {
  private readonly root: string
  /** What was created at its top. */
  private readonly created = new Set<string>()

  /** Creates the folder if it is missing. `advice` ends the error if it is not empty. */
  constructor(root: string, advice: string) {
    this.root = root
    nodeDisk.makeFolder(root)
    const found = readdirSync(root).filter(
      (name) => name !== 'lost+found' && !lockNames.includes(name),
    )
    if (found.length > 0) throw new Error(`${root} is not empty: ${advice}`)
  }

  /** Throws unless the files fit on the disk, with `spareBytes` left. */
  needRoom(files: readonly { readonly size: number }[], spareBytes: number): void {
    const needed = files.reduce((sum, { size }) => sum + size, spareBytes)
    requireRoom(this.root, nodeDisk.freeBytes(this.root), needed)
  }

  /** Writes a new file durably, and returns its checksum. */
  write(path: string, pieces: Iterable<Buffer>): string {
    const file = new NewFile(this.prepare(path))
    try {
      for (const piece of pieces) file.add(piece)
      return file.finish().sha256
    } finally {
      file.close()
    }
  }

  /** As `write`, for pieces that may have to be waited for. */
  async receive(path: string, pieces: Iterable<Buffer> | AsyncIterable<Buffer>): Promise<Written> {
    const file = new NewFile(this.prepare(path))
    try {
      for await (const piece of pieces) file.add(piece)
      return file.finish()
    } finally {
      file.close()
    }
  }

  /** Makes `path` a hard link to the file `from`, durably. False if the system refuses, as it does across file systems. */
  link(path: string, from: string): boolean {
    const full = this.prepare(path)
    try {
      linkSync(from, full)
    } catch {
      return false
    }
    // The file itself is not synced yet if another program has just put the earlier backup there.
    for (const each of [full, dirname(full)]) nodeDisk.syncFolder(each)
    return true
  }

  /** If root has written the files, gives them to the owner of the folder. */
  handOver(): void {
    for (const top of this.created) giveToOwnerOf(this.root, top)
  }

  /** Removes what was written. */
  discard(): void {
    for (const top of this.created) rmSync(top, { force: true, recursive: true })
  }

  /** Creates the folder for a new file, and returns the file's full path. */
  private prepare(path: string): string {
    const full = join(this.root, path)
    this.created.add(join(this.root, path.replace(/\/.*/, '')))
    nodeDisk.makeFolder(dirname(full))
    return full
  }
}

interface Written {
  readonly size: number
  readonly sha256: string
}

class NewFile {
  private readonly path: string
  private readonly fd: number
  private readonly hash: Hash = createHash('sha256')
  private size = 0
  private synced = 0

  constructor(path: string) {
    this.path = path
    this.fd = openSync(path, 'wx', 0o600)
  }

  add(piece: Buffer): void {
    this.hash.update(piece)
    nodeDisk.write(this.fd, piece, piece.length, this.size)
    this.size += piece.length
    if (this.size - this.synced < bytesPerSync) return
    fdatasyncSync(this.fd)
    this.synced = this.size
  }

  finish(): Written {
    fdatasyncSync(this.fd)
    nodeDisk.syncFolder(dirname(this.path))
    return { size: this.size, sha256: this.hash.digest('hex') }
  }

  close(): void {
    closeSync(this.fd)
  }
}
