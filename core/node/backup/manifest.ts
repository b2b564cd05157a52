// A backup is a folder with the files of a data directory in `data/`, and their list in `backup.json`. The list
// is written last, so a backup that has one is complete.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const manifestName = 'backup.json'
export const dataFolder = 'data'

export interface Manifest {
  /** The moment whose state the backup has, in ISO 8601. */
  readonly time: string
  /** Where it was made, and by which version of Warren. */
  readonly host: string
  readonly dataDir: string
  readonly version: string
  readonly files: readonly ListedFile[]
}

export interface ListedFile {
  readonly path: string
  readonly size: number
  readonly sha256: string
  /** For a table that was built from a cluster's file of rows: the SHA-256 of that file. */
  readonly madeFrom?: string
}

export function readManifest(backup: string): Manifest {
  const file = join(backup, manifestName)
  if (!existsSync(file))
    throw new Error(
      `${backup} has no ${manifestName}: it is not a backup, or one that was not finished`,
    )
  const text = readFileSync(file, 'utf8')
  try {
    const manifest = JSON.parse(text) as Manifest
    const paths = manifest.files.map(({ path }) => path)
    // No path may lead out of the data directory.
    if (
      paths.includes('node.json') &&
      paths.every((path) => path.split(/[/\\]/).every((part) => !['', '.', '..'].includes(part)))
    )
      return manifest
  } catch {
    // It is not JSON, or has no list of files.
  }
  throw new Error(`${file} is damaged`)
}
