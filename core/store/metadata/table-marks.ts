// Notices when the journal of the metadata or the key-value store is gone. A directory need not have them, so an empty
// file at its top says that it had. These are the files of a single node.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { nodeDisk, placeMark } from '../files/disk.ts'
import { journalFile, keyValueFolder, metadataFolder } from '../files/layout.ts'

export interface TableFile {
  readonly path: string
  /** What is lost with it. */
  readonly holds: string
  readonly mark: string
}

function tableFiles(dataDir: string): TableFile[] {
  const file = (path: string, holds: string, name: string): TableFile => ({
    path,
    holds,
    mark: join(dataDir, `${name}-begun`),
  })
  return [
    file(join(metadataFolder(dataDir), 'data.mdb'), 'all that is declared', 'metadata'),
    file(journalFile(dataDir), 'what was declared last', 'journal'),
    file(join(keyValueFolder(dataDir), 'data.mdb'), 'retained messages and MQTT sessions', 'keyed'),
  ]
}

export function missingTableFiles(dataDir: string): TableFile[] {
  return tableFiles(dataDir).filter(({ path, mark }) => !existsSync(path) && existsSync(mark))
}

/** Marks the files that there are. */
export function markTableFiles(dataDir: string): void {
  for (const { path, mark } of tableFiles(dataDir))
    if (existsSync(path) && !existsSync(mark)) placeMark(nodeDisk, mark)
}
