// Gives the data directory of a stopped node another number of shards. A crash at any point loses nothing:
//
//   1. The new shards and tables are written to `reshard/`, and synced. A start removes that folder.
//   2. `node.json` is replaced by one that no version of Warren starts with. From here on, the work has to be finished.
//   3. Each file or folder in `reshard/` replaces the old one of its name. After a crash, those that are left do.
//   4. The new `node.json` comes last.

import { existsSync, lstatSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Disk } from '../files/disk.ts'
import { nodeDisk } from '../files/disk.ts'
import { requireRoom } from '../files/free-space.ts'
import { clusterFile, replicaFolder, reshardFolder, segmentFolder } from '../files/layout.ts'
import type { NodeFacts } from '../files/node-directory.ts'
import { readFacts, requireLock, unfinishedShards } from '../files/node-directory.ts'
import { giveToOwnerOf } from '../files/owner.ts'
import { missingTableFiles } from '../metadata/table-marks.ts'
import { generationBytes } from '../wal/generations.ts'
import { refuseDamage } from './refusals.ts'
import type { Rewritten } from './rewrite.ts'

const factsName = 'node.json'
const unfinishedName = 'unfinished.json'
/** The first file of a log, and a little for its messages. */
const bytesPerShard: number = 8 * 1024 * 1024

export interface ReshardOptions {
  /** Gets the share of the messages that is rewritten, from 0 to 1. */
  readonly onProgress?: (share: number) => void
  /** Only tests change these two. */
  readonly disk?: Disk
  readonly generationBytes?: number
}

export interface Resharded extends Rewritten {
  readonly shardsBefore: number
  readonly shards: number
}

/** Undefined if there was nothing to do but to finish an earlier attempt, or not even that. */
export async function reshard(
  dataDir: string,
  shards: number,
  options: ReshardOptions = {},
): Promise<Resharded | undefined> {
  if (existsSync(clusterFile(dataDir)) || existsSync(replicaFolder(dataDir))) {
    throw new Error(
      `data directory ${dataDir} is that of a cluster node: make a backup, and start a new cluster from it with \`warren restore --shards ${shards}\``,
    )
  }
  if (!existsSync(join(dataDir, factsName))) {
    throw new Error(
      `${dataDir} is not a data directory: name the broker's with --data-dir or --config`,
    )
  }
  const { release } = await requireLock(dataDir)
  try {
    return await reshardLocked(dataDir, shards, options)
  } finally {
    release()
  }
}

/** As `reshard`, for a caller that has the lock. */
export async function reshardLocked(
  dataDir: string,
  shards: number,
  options: ReshardOptions,
): Promise<Resharded | undefined> {
  const { disk = nodeDisk } = options
  const stage = reshardFolder(dataDir)
  const unfinished = unfinishedShards(dataDir)
  if (unfinished !== undefined) replaceOld(disk, dataDir, unfinished)
  const facts = readFacts(dataDir) as NodeFacts
  disk.removeFolder(stage)
  if (facts.shards === shards) return undefined
  let rewritten: Rewritten
  try {
    rewritten = await writeNew(dataDir, facts, shards, options)
  } catch (error) {
    disk.removeFolder(stage)
    throw error
  }
  disk.rename(join(stage, unfinishedName), join(dataDir, factsName))
  replaceOld(disk, dataDir, shards)
  return { ...rewritten, shardsBefore: facts.shards, shards }
}

async function writeNew(
  from: string,
  facts: NodeFacts,
  shards: number,
  options: ReshardOptions,
): Promise<Rewritten> {
  const { disk = nodeDisk, onProgress } = options
  for (const { path } of missingTableFiles(from)) refuseDamage(`${path} is missing`)
  const folders = disk
    .list(from)
    .filter((name) => /^(shard-\d+|metadata|keyed)$/.test(name))
    .map((name) => join(from, name))
  for (const folder of folders) requireReplaceable(from, folder)
  const total = bytesIn(disk, folders.map(segmentFolder))
  const needed = total + bytesIn(disk, folders) + shards * bytesPerShard
  requireRoom(from, disk.freeBytes(from), needed)
  // Each node of a cluster loads this file, and has no use for LMDB on its main thread.
  const { rewrite } = await import('./rewrite.ts')
  let read = 0
  const to = reshardFolder(from)
  const rewritten = await rewrite({
    disk,
    from,
    facts,
    to,
    shards,
    generationBytes: options.generationBytes ?? generationBytes,
    onRead: (bytes) => {
      read += bytes
      onProgress?.(read / total)
    },
  })
  const stored = JSON.parse(readFileSync(join(from, factsName), 'utf8'))
  writeJson(disk, join(to, factsName), { ...stored, shards })
  writeJson(disk, join(to, unfinishedName), { unfinishedShards: shards })
  giveToOwnerOf(from, to)
  disk.syncFolder(to)
  return rewritten
}

/** This can be repeated from any point. */
function replaceOld(disk: Disk, dataDir: string, shards: number): void {
  const stage = reshardFolder(dataDir)
  if (!existsSync(join(stage, factsName))) refuseDamage(`${join(stage, factsName)} is missing`)
  disk.syncFolder(dataDir)
  const staged = disk.list(stage).filter((name) => name !== factsName && name !== unfinishedName)
  const surplus = disk
    .list(dataDir)
    .filter((name) => Number(/^shard-(\d+)(-begun)?$/.exec(name)?.[1]) >= shards)
  for (const name of [...surplus, ...staged]) disk.removeFolder(join(dataDir, name))
  disk.syncFolder(dataDir)
  for (const names of [staged, [factsName]]) {
    for (const name of names) disk.rename(join(stage, name), join(dataDir, name))
    disk.syncFolder(dataDir)
    disk.syncFolder(stage)
  }
  disk.removeFolder(stage)
}

/** A rename cannot replace a mount point, and would bring back to this disk what a link has put on another. */
function requireReplaceable(dataDir: string, folder: string): void {
  const stats = lstatSync(folder)
  if (stats.isDirectory() && stats.dev === statSync(dataDir).dev) return
  throw new Error(
    `${folder} is a link or another file system: make a backup, and use \`warren restore --shards\``,
  )
}

/** Of the files right in these folders. */
function bytesIn(disk: Disk, folders: readonly string[]): number {
  return folders
    .filter(existsSync)
    .flatMap((folder) => disk.list(folder).map((name) => statSync(join(folder, name))))
    .reduce((sum, stats) => sum + (stats.isFile() ? stats.size : 0), 0)
}

function writeJson(disk: Disk, path: string, value: unknown): void {
  const [fd, bytes] = [disk.open(path, true), Buffer.from(`${JSON.stringify(value, null, 2)}\n`)]
  disk.write(fd, bytes, bytes.length, 0)
  disk.sync(fd)
  disk.close(fd)
}
