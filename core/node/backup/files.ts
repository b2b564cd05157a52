// Reads and writes the files of a backup, piece by piece and with checksums.

import { createHash } from 'node:crypto'
import { closeSync, fdatasyncSync, openSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { lockNames } from '../../store/files/directory-lock.ts'
import { nodeDisk } from '../../store/files/disk.ts'
import { requireRoom } from '../../store/files/free-space.ts'
import { giveToOwnerOf } from '../../store/files/owner.ts'

const pieceBytes = 1024 * 1024
/** One large sync would hold up those of a broker on the same disk. */
const piecesPerSync = 16

/** The first `size` bytes of a file. Nothing is read before the first piece is asked for. */
export function* readPieces(fd: number, size: number): Generator<Buffer> {
  for (let at = 0; at < size; at += pieceBytes) {
    const piece = Buffer.allocUnsafe(Math.min(pieceBytes, size - at))
    if (nodeDisk.read(fd, piece, 0, piece.length, at) < piece.length)
      throw new Error('a file has become shorter while it was copied')
    yield piece
  }
}

/** The SHA-256 of all pieces, in hex. */
export function checksumOf(pieces: Iterable<Buffer>, onPiece?: (piece: Buffer) => void): string {
  const hash = createHash('sha256')
  for (const piece of pieces) {
    hash.update(piece)
    onPiece?.(piece)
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
    const full = join(this.root, path)
    this.created.add(join(this.root, path.replace(/\/.*/, '')))
    nodeDisk.makeFolder(dirname(full))
    const fd = openSync(full, 'wx', 0o600)
    try {
      let [at, count] = [0, 0]
      const checksum = checksumOf(pieces, (piece) => {
        nodeDisk.write(fd, piece, piece.length, at)
        at += piece.length
        if (++count % piecesPerSync === 0) fdatasyncSync(fd)
      })
      fdatasyncSync(fd)
      nodeDisk.syncFolder(dirname(full))
      return checksum
    } finally {
      closeSync(fd)
    }
  }

  /** If root has written the files, gives them to the owner of the folder. */
  handOver(): void {
    for (const top of this.created) giveToOwnerOf(this.root, top)
  }

  /** Removes what was written. */
  discard(): void {
    for (const top of this.created) rmSync(top, { force: true, recursive: true })
  }
}
