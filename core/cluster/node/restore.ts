// Restores a backup as the replica with which a new cluster begins. Nodes that lack it copy it from the leader.

import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import { groupOfShard } from '../../../shared/placement.ts'
import { checksumOf, TargetFolder } from '../../node/backup/files.ts'
import type { Manifest } from '../../node/backup/manifest.ts'
import { restore } from '../../node/backup/restore.ts'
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
): Promise<Manifest> {
  const target = new TargetFolder(dataDir, 'stop all nodes, and move their data aside')
  const replica = replicaFolder(dataDir)
  const files = replicaFiles(replica)
  const replicas = Array.from({ length: groups }, (_, group) => replicaFolder(dataDir, group))
  try {
    const manifest = await restore(backup, files)
    moveShards(replicas)
    const journal = new MetadataJournal(nodeDisk, journalFile(files))
    journal.close()
    await toRowFile(metadataFolder(files), journal.found)
    await toRowFile(keyValueFolder(files), [])
    // All nodes that restore this backup get the same id and position.
    const clusterId = checksumOf([Buffer.from(JSON.stringify(manifest))])
    const id = { epoch: restoredEpoch, number: Number.parseInt(clusterId.slice(0, 12), 16) }
    const position: ReplicaPosition = { id, seen: [0, 0], ops: 0 }
    replaceFile(
      nodeDisk,
      factsFile(replica),
      Buffer.from(JSON.stringify({ ...readClusterFacts(replica), clusterId, groups })),
    )
    for (const each of replicas.toReversed()) {
      nodeDisk.syncFolder(replicaFiles(each))
      target.write(`${basename(each)}/checkpoint`, [Buffer.from(JSON.stringify(position))])
    }
    target.handOver()
    return manifest
  } catch (error) {
    for (const each of replicas) nodeDisk.removeFolder(each)
    throw error
  }
}

/** Moves the files of each shard from the first replica to that of its group. */
function moveShards(replicas: readonly string[]): void {
  const folders = replicas.map(replicaFiles)
  const from = folders[0] as string
  const shards = readClusterFacts(replicas[0] as string)?.shards ?? 1
  if (shards < folders.length)
    throw new Error(
      `the backup is of a broker with shards = ${shards}, so cluster.leaders cannot be higher`,
    )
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
