// What `warren backup` and `warren restore` print.

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { isClustered } from '../../shared/config/cluster-settings.ts'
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

export function runBackup(dir: string, loaded: LoadedConfig): Promise<void> {
  const { config } = loaded
  const [dataDir, to] = [resolve(config.data_dir), resolve(dir)]
  return report('no backup was made', async () => {
    const absolute = await chooseDiskLimit(loaded, dataDir, config.shards)
    const manifest = await backUp(dataDir, to, {
      cluster: existsSync(clusterFile(dataDir))
        ? (await import('../cluster/node/commands.ts')).backupSource(dataDir)
        : undefined,
      diskLimitBytes: diskLimitBytes(
        { ...config, 'disk_free_limit.absolute': absolute },
        availableBytes(config),
      ),
      onSnapshot: ({ files }, pausedMs) => {
        const broker =
          pausedMs === undefined
            ? 'no broker runs on it'
            : `the broker's writes were paused for ${pausedMs} ms`
        print(`copying ${amountOf(files)} of ${dataDir}; ${broker}`)
      },
    })
    print(`the backup in ${to} is complete`)
    return manifest
  })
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
