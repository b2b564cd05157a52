// Makes the data directory of a broker from the files of a standby. They are only linked, and stay as they are until the
// directory is complete. So a promotion that is interrupted begins again at the next start.

import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pack } from '../../../../shared/bus/control.ts'
import { isClustered } from '../../../../shared/config/cluster-settings.ts'
import { replacedParameter } from '../../../../shared/standby.ts'
import type { LoadedConfig } from '../../../node/config/load.ts'
import { nodeDisk } from '../../../store/files/disk.ts'
import {
  keyValueFolder,
  metadataFolder,
  replicaFiles,
  replicaFolder,
  rowsFile,
  standbyFolder,
} from '../../../store/files/layout.ts'
import type { NodeFacts } from '../../../store/files/node-directory.ts'
import type { TableName } from '../../../store/files/thread-storage.ts'
import { decodeRow } from '../../../store/metadata/metadata-rows.ts'
import { restore } from '../../../store/metadata/restoration.ts'
import type { Row } from '../../../store/metadata/row-batch.ts'
import { applyBatches, RowBatch } from '../../../store/metadata/row-batch.ts'
import { reshardLocked } from '../../../store/reshard/reshard.ts'
import { FileOpKind } from '../../replica/file-op.ts'
import { syncIfThere } from '../../replica/file-tree.ts'
import { RowFile } from '../../replica/row-file.ts'
import { linkTree } from '../../replica/snapshot.ts'
import { isCopied } from '../../replica/tap.ts'
import { groupsOfNewCluster } from '../cluster-plan.ts'
import { evenShards, foundCluster } from '../restore.ts'
import { copiedSpans } from './copied-spans.ts'
import type { StandbyState } from './standby-folder.ts'
import { readState, standbyFile, storeFile, updateState } from './standby-folder.ts'
import type { Promoted } from './wire.ts'

/** What a broker or a node of a cluster has at the top of its data directory. */
export const brokerFiles: RegExp =
  /^(node\.json|cluster\.json|(metadata|keyed|shard-\d+|replica(-\d+)?)(-begun)?)$/

/** The state has a promotion that is not done. */
export async function finishPromotion(loaded: LoadedConfig, dataDir: string): Promise<void> {
  const { primary, copy, promotion } = readState(dataDir) as Required<StandbyState>
  const replicas = Array.from({ length: primary.groups }, (_, group) =>
    replicaFolder(standbyFolder(dataDir), group),
  )
  const isCluster = isClustered(loaded.config)
  const target = isCluster ? replicaFiles(replicaFolder(dataDir)) : dataDir
  for (const name of readdirSync(dataDir))
    if (brokerFiles.test(name)) nodeDisk.removeFolder(join(dataDir, name))
  nodeDisk.makeFolder(target)
  for (const replica of replicas) {
    for (const { kind, path } of await linkTree(replicaFiles(replica), target, isCopied))
      if (kind === FileOpKind.makeFolder) await syncIfThere(join(target, path))
  }
  const facts: NodeFacts = JSON.parse(readFileSync(join(target, 'node.json'), 'utf8'))
  const rowsOf = (table: TableName): Row[] =>
    readRows(rowsFile(replicaFiles(replicas[0] as string), table))
  const declared = rowsOf('metadata').filter((row) => !isReplacement(row))
  await writeLmdb(metadataFolder(target), declared)
  await writeLmdb(keyValueFolder(target), rowsOf('keyed'))
  const copied = copiedSpans(target, facts, [...restore(declared, () => {}).queues.keys()])
  const promoted: Promoted = { since: copy.primaryClock, copied }
  storeFile(standbyFile(dataDir, 'copied'), pack(promoted))
  if (isCluster) await becomeFounder(dataDir, facts, groupsOfNewCluster(loaded))
  nodeDisk.syncFolder(dataDir)
  updateState(dataDir, { promotion: { ...promotion, isDone: true } })
}

async function becomeFounder(dataDir: string, facts: NodeFacts, groups: number): Promise<void> {
  const files = replicaFiles(replicaFolder(dataDir))
  await reshardLocked(files, evenShards(facts.shards, groups), {}).catch(({ message }: Error) => {
    throw new Error(
      `the shards cannot be divided into ${groups} groups (${message}): without cluster settings, this node starts as a single one`,
    )
  })
  await foundCluster(dataDir, groups, randomBytes(32).toString('hex'), (path, content) =>
    storeFile(join(dataDir, path), content),
  )
}

/** The links would keep the space of files that the broker removes. */
export function removeReplicas(dataDir: string): void {
  for (const name of readdirSync(standbyFolder(dataDir)))
    if (name.startsWith('replica')) nodeDisk.removeFolder(standbyFile(dataDir, name))
}

function readRows(path: string): Row[] {
  if (!existsSync(path)) return []
  const file = new RowFile(nodeDisk, path)
  try {
    return [...applyBatches([], file.read())]
  } finally {
    file.close()
  }
}

/** A primary that was stopped for this promotion has passed that on like any other change. */
function isReplacement({ key, value }: Row): boolean {
  const row = decodeRow(key, value)
  return row?.change === 'parameterSet' && row.vhost === undefined && row.name === replacedParameter
}

async function writeLmdb(folder: string, rows: readonly Row[]): Promise<void> {
  if (rows.length === 0) return
  const { openTable, writeTable } = await import('../../../store/metadata/lmdb-table.ts')
  const table = openTable(folder)
  writeTable(table, batchesOf(rows))
  await table.close()
}

function* batchesOf(rows: readonly Row[]): Generator<Uint8Array> {
  const batch = new RowBatch()
  for (const { key, value } of rows) {
    batch.put(key, value)
    yield batch.take()
  }
}
