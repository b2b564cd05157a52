// Backs up a cluster through its leader, whose replica has the files of a single node. Only the metadata
// differs: a cluster keeps it as logs of rows, from which the backup builds the tables that a single node reads.

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { SnapshotFile } from '../backup/snapshot.ts'
import { replicaFiles } from '../replica/replica.ts'
import { RowFile } from '../replica/row-file.ts'
import { nodeDisk } from '../store/files/disk.ts'
import { replicaFolder, scratchFolder } from '../store/files/layout.ts'
import { applyBatches } from '../store/metadata/row-batch.ts'

/** Where the files of a leader are, and the folder that its broker has locked for backups. */
export function leaderFolders(dataDir: string): {
  readonly files: string
  readonly locked: string
} {
  const scratch = scratchFolder(dataDir)
  const name = readdirSync(scratch).find((each) => existsSync(join(scratch, each, 'lock')))
  if (name === undefined) {
    throw new Error(
      'this node does not lead its cluster: run the backup on the leader, which `warren cluster status` shows',
    )
  }
  return { files: replicaFiles(replicaFolder(dataDir)), locked: join(scratch, name) }
}

/** Turns a log of rows into LMDB's file, using a temporary folder in `room`. Other files stay as they are. */
export async function forSingleNode(file: SnapshotFile, room: string): Promise<SnapshotFile> {
  if (!file.path.endsWith('.rows')) return file
  const { open } = await import('lmdb')
  const path = mkdtempSync(join(room, 'tables-'))
  try {
    writeFileSync(join(path, file.path), Buffer.concat([...file.pieces]))
    const batches = new RowFile(nodeDisk, join(path, file.path)).read()
    const db = open<Buffer, Buffer>({
      path,
      noSubdir: false,
      encoding: 'binary',
      keyEncoding: 'binary',
      overlappingSync: false,
    })
    db.transactionSync(() => {
      for (const { key, value } of applyBatches([], batches))
        db.putSync(Buffer.from(key), Buffer.from(value))
    })
    await db.close()
    const bytes = readFileSync(join(path, 'data.mdb'))
    return { path: `${basename(file.path, '.rows')}/data.mdb`, size: bytes.length, pieces: [bytes] }
  } finally {
    rmSync(path, { recursive: true })
  }
}
