// Backs up a cluster through its leader or a stopped node, whose replica has the files of a single node. Only the metadata
// differs: a cluster keeps it as logs of rows, from which the backup builds the tables that a single node reads.

import { appendFileSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { readPieces } from '../../node/backup/files.ts'
import type { SnapshotFile } from '../../node/backup/snapshot.ts'
import { nodeDisk } from '../../store/files/disk.ts'
import { scratchFolder } from '../../store/files/layout.ts'
import { RowFile } from '../replica/row-file.ts'

/** The folder that the broker of a leader has locked for backups. */
export function leaderLock(dataDir: string, group: number, groups: number): string {
  const scratch = scratchFolder(dataDir)
  const name = readdirSync(scratch).find(
    (each) => each.startsWith(`${group}-`) && existsSync(join(scratch, each, 'lock')),
  )
  if (name === undefined) {
    throw new Error(
      groups === 1
        ? 'this node does not lead its cluster: run the backup on the leader, which `warren cluster status` shows'
        : 'this node does not lead all shards: stop it for the backup, or run `warren cluster rebalance` with its name first',
    )
  }
  return join(scratch, name)
}

/** Turns a log of rows into LMDB's file, using a temporary folder in `room`. Other files stay as they are. */
export async function forSingleNode(file: SnapshotFile, room: string): Promise<SnapshotFile> {
  if (!file.path.endsWith('.rows')) return file
  const path = mkdtempSync(join(room, 'tables-'))
  try {
    for (const piece of file.pieces) appendFileSync(join(path, file.path), piece)
    const batches = new RowFile(nodeDisk, join(path, file.path)).read()
    const { openTable, writeTable } = await import('../../store/metadata/lmdb-table.ts')
    const db = openTable(path)
    writeTable(db, batches)
    await db.close()
    const fd = nodeDisk.open(join(path, 'data.mdb'), false)
    const size = nodeDisk.size(fd)
    return {
      path: `${basename(file.path, '.rows')}/data.mdb`,
      size,
      pieces: readAndClose(fd, size),
    }
  } finally {
    rmSync(path, { recursive: true })
  }
}

function* readAndClose(fd: number, size: number): Generator<Buffer> {
  try {
    yield* readPieces(fd, size)
  } finally {
    nodeDisk.close(fd)
  }
}
