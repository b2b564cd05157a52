// Notices when a replica has lost a file that its next leader would create anew, and so replace the data of all nodes
// by empty tables. A new cluster has none of them, so replicated marks say that they were there.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Disk } from '../../store/files/disk.ts'
import { replicaFiles, rowsFile } from '../../store/files/layout.ts'
import { DataDirectoryError } from '../../store/files/node-directory.ts'
import { replaceFile } from './replicated-disk.ts'

/** Each file, and the table whose mark requires it. */
const required = [
  ['node.json', 'metadata'],
  ['metadata.rows', 'metadata'],
  ['keyed.rows', 'keyed'],
] as const

const begunFile = (files: string, table: string): string => join(files, `${table}-begun`)

/** The leader of the registry calls this before it writes any rows. `folder` is that of its replica. */
export function markRequiredFiles(disk: Disk, folder: string): void {
  const files = replicaFiles(folder)
  for (const table of ['metadata', 'keyed']) {
    if (existsSync(begunFile(files, table))) continue
    disk.close(disk.open(rowsFile(files, table), true))
    // A replica syncs its files before a rename, so no power loss leaves a mark without its file.
    replaceFile(disk, begunFile(files, table), [])
  }
}

/** Whether a path, from `replicaFiles` on, is one of these files. */
export function isRequiredFile(path: string): boolean {
  return required.some(([name]) => name === path)
}

/** Throws a DataDirectoryError if the replica in `folder` lacks one. */
export function checkRequiredFiles(folder: string): void {
  const files = replicaFiles(folder)
  for (const [name, table] of required) {
    if (existsSync(join(files, name)) || !existsSync(begunFile(files, table))) continue
    throw new DataDirectoryError(
      `${join(files, name)} is missing (data_missing): if the other nodes are in sync, remove ${folder} and start this node again, so that it gets a new copy from the leader`,
    )
  }
}
