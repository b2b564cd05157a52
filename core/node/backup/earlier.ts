// An earlier backup, from which a new one takes the files that have not changed. Only contents decide: the store
// rewrites files in place and uses names again, and the earlier backup may be damaged or be that of another broker.

import { lstatSync } from 'node:fs'
import { join } from 'node:path'
import { checksumOf, readFile } from './files.ts'
import type { ListedFile } from './manifest.ts'
import { dataFolder, readManifest } from './manifest.ts'
import type { SourceFile } from './source.ts'

export class EarlierBackup {
  private readonly folder: string
  private readonly files: ReadonlyMap<string, ListedFile>

  /** Throws unless `folder` has a finished backup. */
  constructor(folder: string) {
    this.folder = folder
    this.files = new Map(readManifest(folder).files.map((file) => [file.path, file]))
  }

  /** Its entry for `file`, if that has not changed. */
  async find(file: SourceFile): Promise<ListedFile | undefined> {
    const listed = this.files.get(file.path)
    if (listed === undefined || (!file.isConverted && listed.size !== file.size)) return undefined
    const known = file.isConverted ? listed.madeFrom : listed.sha256
    return known === (await file.checksum()) ? listed : undefined
  }

  /** Whether the file still is what the list says. A symbolic link would make the new backup depend on another folder. */
  isIntact(listed: ListedFile): boolean {
    try {
      const stats = lstatSync(this.pathOf(listed))
      if (!stats.isFile() || stats.size !== listed.size) return false
      return checksumOf(this.pieces(listed)) === listed.sha256
    } catch {
      // What cannot be read is copied from the broker.
      return false
    }
  }

  pathOf({ path }: ListedFile): string {
    return join(this.folder, dataFolder, path)
  }

  pieces(listed: ListedFile): Iterable<Buffer> {
    return readFile(this.pathOf(listed), listed.size)
  }
}
