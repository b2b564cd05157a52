// Restores a backup as the replica with which a new cluster begins. Nodes that lack it copy it from the leader.

import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { settings } from '../../../shared/config/schema.ts'
import { groupOfShard } from '../../../shared/placement.ts'
import { warrenVersion } from '../../../shared/version.ts'
import { checksumOf, TargetFolder } from '../../node/backup/files.ts'
import type { Restored, RestoreOptions } from '../../node/backup/restore.ts'
import { restore, shardsOfBackup } from '../../node/backup/restore.ts'
import { nodeDisk, placeMark } from '../../store/files/disk.ts'
import {
  journalFile,
  keyValueFolder,
  logMark,
  metadataFolder,
  replicaFiles,
  replicaFolder,
  shardFolder,
} from '../../store/files/layout.ts'
import { cleanStop, hasCleanStop } from '../../store/files/node-directory.ts'
import { restoredEpoch } from '../../store/format/feed-record.ts'
import { MetadataJournal } from '../../store/metadata/metadata-journal.ts'
import { applyBatches } from '../../store/metadata/row-batch.ts'
import type { ReplicaPosition } from '../replica/checkpoint.ts'
import { replaceFile } from '../replica/replicated-disk.ts'
import { recordsOf } from '../replica/row-file.ts'
import { factsFile, readClusterFacts } from './cluster-directory.ts'

export async function restoreIntoCluster(
  backup: string,
  dataDir: string,
  groups: number,
  options: RestoreOptions,
): Promise<Restored> {
  const shards = options.shards ?? evenShards(shardsOfBackup(backup), groups)
  if (shards % groups !== 0)
    throw new Error(`the shards must be a multiple of the ${groups} groups (cluster.leaders)`)
  const target = new TargetFolder(dataDir, 'stop all nodes, and move their data aside')
  const files = replicaFiles(replicaFolder(dataDir))
  try {
    const restored = await restore(backup, files, { ...options, shards })
    // Nodes with the same id and position count as replicas of each other, so all that decides the files goes into it.
    const origin = [restored.manifest, shards, groups, warrenVersion]
    const clusterId = checksumOf([Buffer.from(JSON.stringify(origin))])
    await foundCluster(dataDir, groups, clusterId, (path, text) => target.write(path, [text]))
    target.handOver()
    return restored
  } catch (error) {
    for (let group = 0; group < groups; group++)
      nodeDisk.removeFolder(replicaFolder(dataDir, group))
    throw error
  }
}

/**
 * Makes the files of a single node, which are in the first replica, the data with which a cluster begins.
 * `clusterId` is in hex. `write` has to store a new file durably, by its path from `dataDir` on.
 */
export async function foundCluster(
  dataDir: string,
  groups: number,
  clusterId: string,
  write: (path: string, content: Buffer) => void,
): Promise<void> {
  const replica = replicaFolder(dataDir)
  const replicas = Array.from({ length: groups }, (_, group) => replicaFolder(dataDir, group))
  const facts = { ...readClusterFacts(replica), clusterId, groups }
  const id = { epoch: restoredEpoch, number: Number.parseInt(clusterId.slice(0, 12), 16) }
  const position: ReplicaPosition = { id, seen: [0, 0], ops: 0 }
  const files = replicaFiles(replica)
  const journal = new MetadataJournal(nodeDisk, journalFile(files))
  journal.close()
  await toRowFile(metadataFolder(files), journal.found)
  await toRowFile(keyValueFolder(files), [])
  moveShards(replicas, facts.shards ?? 1)
  replaceFile(nodeDisk, factsFile(replica), Buffer.from(JSON.stringify(facts)))
  for (const each of replicas.toReversed()) {
    nodeDisk.syncFolder(replicaFiles(each))
    write(`${basename(each)}/checkpoint`, Buffer.from(JSON.stringify(position)))
  }
}

/** The next number that gives all groups equally many shards. It must not depend on the machine. */
export function evenShards(shards: number, groups: number): number {
  return Math.min(Math.ceil(shards / groups), Math.floor(settings.shards.max / groups)) * groups
}

/** Moves the files of each shard from the first replica to that of its group. */
function moveShards(replicas: readonly string[], shards: number): void {
  const folders = replicas.map(replicaFiles)
  const from = folders[0] as string
  for (const folder of folders.slice(1)) {
    nodeDisk.makeFolder(folder)
    if (hasCleanStop(from)) placeMark(nodeDisk, join(folder, cleanStop))
  }
  for (let shard = 0; shard < shards; shard++) {
    const to = folders[groupOfShard(shard, folders.length)] as string
    for (const path of [shardFolder(from, shard), logMark(shardFolder(from, shard))])
      if (existsSync(path)) nodeDisk.rename(path, join(to, basename(path)))
  }
}

/** Replaces the folder of a table by a log of its rows. */
async function toRowFile(folder: string, journal: readonly Uint8Array[]): Promise<void> {
  if (!existsSync(join(folder, 'data.mdb'))) return
  const { openTable } = await import('../../store/metadata/lmdb-table.ts')
  const table = openTable(folder)
  replaceFile(nodeDisk, `${folder}.rows`, recordsOf(applyBatches(table.getRange(), journal)))
  await table.close()
  nodeDisk.removeFolder(folder)
}
