// A data directory with queues on several shards, whose stores the test runs by hand.

import { createHash } from 'node:crypto'
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bindingTables } from '../../../../core/model/routing/binding-tables.ts'
import { shardFolder } from '../../../../core/store/files/layout.ts'
import { newFacts, readFacts } from '../../../../core/store/files/node-directory.ts'
import { Metadata } from '../../../../core/store/metadata/metadata.ts'
import { collectRows } from '../../../../core/store/metadata/metadata-rows.ts'
import type { StoredQueue } from '../../../../core/store/metadata/restoration.ts'
import { RowBatch } from '../../../../core/store/metadata/row-batch.ts'
import { Topology } from '../../../../shared/topology/topology.ts'
import type { TopologyChange } from '../../../../shared/topology/topology-change.ts'
import type { StoreOptions } from '../store-bench.ts'
import { newFolder, StoreBench, salt } from '../store-bench.ts'

export const queueIds: readonly number[] = [2, 3, 4, 5, 6, 7]

/** As if a locator had placed them, the queues are not where their names say. */
export async function newDataDir(shards: number, names: readonly string[] = []): Promise<string> {
  const dataDir = newFolder()
  writeFileSync(join(dataDir, 'node.json'), JSON.stringify({ ...newFacts(shards), salt }))
  const queue = { change: 'queueDeclared', vhost: 1, durable: true, arguments: [] }
  const changes = [
    { change: 'vhostAdded', id: 1, name: '/' },
    ...queueIds.map((id, i) => ({ ...queue, id, name: names[i] ?? `q${id}`, shard: id % shards })),
  ] as TopologyChange[]
  const [batch, metadata] = [new RowBatch(), new Metadata(dataDir)]
  for (const change of changes) collectRows(new Topology(bindingTables), change, batch)
  metadata.write([batch.take()])
  await metadata.close()
  return dataDir
}

export interface OpenNode {
  readonly stores: readonly StoreBench[]
  readonly queues: ReadonlyMap<number, StoredQueue>
  storeOf(queue: number): StoreBench
}

export async function openNode(dataDir: string, options: StoreOptions = {}): Promise<OpenNode> {
  const metadata = new Metadata(dataDir)
  const { queues } = metadata.load()
  await metadata.close()
  const stores = Array.from({ length: readFacts(dataDir)?.shards ?? 0 }, (_, shard) => {
    const own = [...queues.keys()].filter((id) => queues.get(id)?.shard === shard)
    return new StoreBench(shardFolder(dataDir, shard), own, options)
  })
  return { stores, queues, storeOf: (id) => stores[queues.get(id)?.shard ?? -1] as StoreBench }
}

export function copyOfDir(dataDir: string): string {
  const copy = newFolder()
  cpSync(dataDir, copy, { recursive: true })
  return copy
}

/** The checksums of the files whose paths match. */
export function digestsIn(folder: string, paths: RegExp): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    (path) => paths.test(path) && statSync(join(folder, path)).isFile(),
  )
  const digestOf = (path: string): string =>
    createHash('sha256')
      .update(readFileSync(join(folder, path)))
      .digest('hex')
  return Object.fromEntries(files.map((path) => [path, digestOf(path)]))
}
