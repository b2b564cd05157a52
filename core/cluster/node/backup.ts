// Backs up a cluster, whose replicas together have the files of a single node. Only the metadata differs: a cluster
// keeps it as logs of rows, from which the backup builds the tables that a single node reads.

import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { ClusterSource } from '../../node/backup/backup.ts'
import { readFile } from '../../node/backup/files.ts'
import type { Source, SourceFile } from '../../node/backup/source.ts'
import { folderSource, hold, lockIfStopped } from '../../node/backup/source.ts'
import { nodeDisk } from '../../store/files/disk.ts'
import { replicaFiles, replicaFolder } from '../../store/files/layout.ts'
import { RowFile } from '../replica/row-file.ts'
import { leaderSource } from './backup-link.ts'
import { chooseReplicas } from './backup-replicas.ts'
import { knownFacts } from './cluster-directory.ts'

/**
 * A running node gets each group from its leader. A stopped one has only its own replicas, and those in the data
 * directories `others`. `onChoice` is told which of them each group comes from.
 */
export function backupSource(
  dataDir: string,
  others: readonly string[] = [],
  onChoice: (group: number, dataDir: string) => void = () => {},
): ClusterSource {
  return async (held, room) => {
    const open = (source: Source): Source => withTables(hold(source, held), room)
    const dataDirs = [dataDir, ...others]
    for (const each of dataDirs) {
      if (await lockIfStopped(each, held)) continue
      if (others.length > 0)
        throw new Error(
          `${each} is in use, but --with is only for the directories of stopped nodes`,
        )
      const length = knownFacts(dataDir)?.groups
      if (length === undefined) throw new Error('this node has not been part of a cluster yet')
      const sources: Source[] = []
      for (let group = 0; group < length; group++)
        sources.push(open(await leaderSource(dataDir, group)))
      return sources
    }
    return chooseReplicas(dataDirs).map((chosen, group) => {
      onChoice(group, chosen)
      return open(folderSource(replicaFiles(replicaFolder(chosen, group))))
    })
  }
}

function withTables(source: Source, room: string): Source {
  const convert = (file: SourceFile): SourceFile => ({
    ...file,
    path: `${basename(file.path, '.rows')}/data.mdb`,
    isConverted: true,
    pieces: () => tableOf(file, room),
  })
  return {
    ...source,
    capture: async () => {
      const { files, pausedMs } = await source.capture()
      const converted = files.map((file) => (file.path.endsWith('.rows') ? convert(file) : file))
      return { files: converted, pausedMs }
    },
  }
}

/** Turns a log of rows into LMDB's file, using a temporary folder in `room`. */
async function* tableOf(file: SourceFile, room: string): AsyncGenerator<Buffer> {
  const path = mkdtempSync(join(room, 'tables-'))
  try {
    for await (const piece of file.pieces()) appendFileSync(join(path, file.path), piece)
    const batches = new RowFile(nodeDisk, join(path, file.path)).read()
    const { fileBytesOf, openTable, writeTable } = await import(
      '../../store/metadata/lmdb-table.ts'
    )
    const db = openTable(path)
    writeTable(db, batches)
    await db.close()
    yield* readFile(join(path, 'data.mdb'), fileBytesOf(path))
  } finally {
    rmSync(path, { recursive: true })
  }
}
