// `warren restore`: verifies a backup, and makes a data directory of it. It never overwrites anything.

import { closeSync, openSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { lockDirectory, lockNames } from '../../store/files/directory-lock.ts'
import { nodeDisk } from '../../store/files/disk.ts'
import { readFacts } from '../../store/files/node-directory.ts'
import type { Resharded, ReshardOptions } from '../../store/reshard/reshard.ts'
import { reshardLocked } from '../../store/reshard/reshard.ts'
import { checksumOf, readPieces, TargetFolder } from './files.ts'
import type { ListedFile, Manifest } from './manifest.ts'
import { dataFolder, readManifest } from './manifest.ts'

export function verifyBackup(backup: string): Manifest {
  const manifest = openBackup(backup)
  for (const file of manifest.files) readVerified(backup, file, checksumOf)
  return manifest
}

export interface RestoreOptions extends ReshardOptions {
  /** The number of shards, if it is not to be that of the backup. */
  readonly shards?: number | undefined
}

export interface Restored {
  readonly manifest: Manifest
  readonly resharded: Resharded | undefined
}

export async function restore(
  backup: string,
  dataDir: string,
  options: RestoreOptions = {},
): Promise<Restored> {
  const manifest = openBackup(backup)
  const target = new TargetFolder(
    dataDir,
    'stop the broker and move its data aside, or name another --data-dir',
  )
  target.needRoom(manifest.files, 0)
  const lock = await lockDirectory(dataDir)
  if (lock.kind === 'busy') throw new Error(`${dataDir} is in use by another process`)
  try {
    for (const file of manifest.files.toSorted((one, other) => rankOf(one) - rankOf(other))) {
      readVerified(backup, file, (pieces) => target.write(file.path, pieces))
    }
    target.handOver()
    const { shards = shardsOfBackup(backup) } = options
    return { manifest, resharded: await reshardLocked(dataDir, shards, options) }
  } catch (error) {
    target.discard()
    for (const name of lockNames) nodeDisk.remove(join(dataDir, name))
    throw error
  } finally {
    if (lock.kind === 'locked') lock.release()
  }
}

export function shardsOfBackup(backup: string): number {
  readManifest(backup)
  const facts = readFacts(join(backup, dataFolder))
  if (facts === undefined) throw new Error(`the backup is damaged: ${backup} has no node.json`)
  return facts.shards
}

/** No broker starts on a directory with metadata but without node.json, as an interrupted restore leaves it. */
function rankOf({ path }: ListedFile): number {
  if (path.startsWith('metadata/')) return 0
  return path === 'node.json' ? 2 : 1
}

function openBackup(backup: string): Manifest {
  const manifest = readManifest(backup)
  // This throws if the format is newer than this version can read.
  readFacts(join(backup, dataFolder))
  return manifest
}

/** `take` gets the content of the file, and returns its checksum. */
function readVerified(
  backup: string,
  { path, sha256, size }: ListedFile,
  take: (pieces: Iterable<Buffer>) => string,
): void {
  const file = join(backup, dataFolder, path)
  const damaged = (how: string): Error => new Error(`the backup is damaged: ${file} ${how}`)
  const found = statSync(file, { throwIfNoEntry: false })?.size
  if (found !== size)
    throw damaged(found === undefined ? 'is missing' : `has ${found} bytes instead of ${size}`)
  const fd = openSync(file, 'r')
  try {
    if (take(readPieces(fd, size)) !== sha256) throw damaged('has a wrong checksum')
  } finally {
    closeSync(fd)
  }
}
