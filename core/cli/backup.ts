// What `warren backup` and `warren restore` print.

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { isClustered } from '../../shared/config/cluster-settings.ts'
import type { ClusterSource, Reuse } from '../node/backup/backup.ts'
import { backUp } from '../node/backup/backup.ts'
import type { Manifest } from '../node/backup/manifest.ts'
import { restore, verifyBackup } from '../node/backup/restore.ts'
import { availableBytes } from '../node/config/available-memory.ts'
import type { LoadedConfig } from '../node/config/load.ts'
import { chooseDiskLimit } from '../node/supervisor/disk-limit.ts'
import { diskLimitBytes } from '../node/supervisor/disk-watch.ts'
import { clusterFile } from '../store/files/layout.ts'
import { printProgress, printResharded, readShardCount } from './reshard.ts'
import { sizeText } from './verbs/overview.ts'

export interface BackupArguments {
  readonly since?: string
  readonly with?: readonly string[]
}

export function runBackup(
  dir: string,
  loaded: LoadedConfig,
  given: BackupArguments,
): Promise<void> {
  const { config } = loaded
  const [dataDir, to] = [resolve(config.data_dir), resolve(dir)]
  const since = given.since === undefined ? undefined : resolve(given.since)
  return report('no backup was made', async () => {
    const absolute = await chooseDiskLimit(loaded, dataDir, config.shards)
    const { manifest, reuse } = await backUp(dataDir, to, {
      cluster: await clusterSource(dataDir, given.with ?? []),
      since,
      diskLimitBytes: diskLimitBytes(
        { ...config, 'disk_free_limit.absolute': absolute },
        availableBytes(config),
      ),
      onSnapshot: ({ files, pausedMs }) => {
        const broker =
          pausedMs === undefined
            ? 'no broker runs on it'
            : `the broker's writes were paused for ${pausedMs} ms`
        const verb = since === undefined ? 'copying' : 'comparing'
        print(`${verb} ${amountOf(files)} of ${dataDir}; ${broker}`)
      },
    })
    if (since !== undefined) printReuse(since, manifest, reuse)
    print(`the backup in ${to} is complete`)
    return manifest
  })
}

/** Undefined for a single node. */
async function clusterSource(
  dataDir: string,
  given: readonly string[],
): Promise<ClusterSource | undefined> {
  const others = [...new Set(given.map((each) => resolve(each)))].filter((each) => each !== dataDir)
  const single = [dataDir, ...others].find((each) => !existsSync(clusterFile(each)))
  if (single !== undefined && others.length === 0) return undefined
  if (single !== undefined)
    throw new Error(`${single} is not the data directory of a cluster node, as --with requires`)
  const { clusterCommands } = await import('../cluster/node/commands.ts')
  return clusterCommands.backupSource(dataDir, others, (group, from) => {
    if (others.length > 0) print(`shard group ${group} is taken from ${from}`)
  })
}

function printReuse(since: string, { files }: Manifest, reuse: Reuse): void {
  const { damaged, duplicated, linked } = reuse
  const kept = new Set([...linked, ...duplicated])
  const copied = files.filter((file) => !kept.has(file))
  print(`copied ${amountOf(copied)}, and kept ${amountOf(linked)} as hard links to ${since}`)
  if (duplicated.length > 0)
    print(`copied ${amountOf(duplicated)} from ${since}, since no hard links to them can be made`)
  for (const { path } of damaged)
    process.stderr.write(`warren: ${path} is damaged in ${since}, but not in the new backup\n`)
}

export async function runRestore(dir: string, loaded: LoadedConfig, count?: string): Promise<void> {
  const shards = count === undefined ? undefined : readShardCount(count)
  if (count !== undefined && shards === undefined) return
  const options = { ...printProgress(), shards }
  const { config } = loaded
  const dataDir = resolve(config.data_dir)
  return report('nothing was restored', async () => {
    const cluster = isClustered(config) ? await import('../cluster/node/commands.ts') : undefined
    const { manifest, resharded } = await (cluster?.clusterCommands.restore(
      resolve(dir),
      dataDir,
      cluster.clusterCommands.groupsOfNewCluster(loaded),
      options,
    ) ?? restore(resolve(dir), dataDir, options))
    if (resharded !== undefined) printResharded(resharded)
    const next = cluster
      ? 'start all nodes, the others with the same backup or with empty data directories'
      : 'the broker can be started'
    print(`restored ${amountOf(manifest.files)} from ${manifest.host} to ${dataDir}; ${next}`)
    return manifest
  })
}

export function runCheck(dir: string): Promise<void> {
  return report('the check failed', () => {
    const manifest = verifyBackup(resolve(dir))
    print(`all ${amountOf(manifest.files)} from ${manifest.host} match their checksums`)
    return manifest
  })
}

async function report(failure: string, run: () => Promise<Manifest> | Manifest): Promise<void> {
  try {
    print(`point in time: ${(await run()).time}`)
  } catch (error) {
    process.stderr.write(`warren: ${failure}: ${error instanceof Error ? error.message : error}\n`)
    process.exitCode = 1
  }
}

function amountOf(files: readonly { readonly size: number }[]): string {
  return `${files.length} files (${sizeText(files.reduce((sum, { size }) => sum + size, 0))})`
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}
