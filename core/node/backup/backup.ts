// `warren backup`: copies a data directory as it is at one moment, whether or not a broker runs on it.

import { existsSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { warrenVersion } from '../../../shared/version.ts'
import { connectToOwner, lockDirectory } from '../../store/files/directory-lock.ts'
import { readFacts } from '../../store/files/node-directory.ts'
import { TargetFolder } from './files.ts'
import type { AskNode } from './lease.ts'
import { leaseClient } from './lease.ts'
import type { ListedFile, Manifest } from './manifest.ts'
import { dataFolder, manifestName } from './manifest.ts'
import type { SnapshotFile } from './snapshot.ts'
import { Snapshot } from './snapshot.ts'

/** A node of a cluster (see core/cluster/node/backup.ts). */
export interface ClusterSource {
  /** The folder with the files of each group of shards. */
  readonly files: readonly string[]
  /** The folder by whose lock the broker of a group is reached. Throws unless the node leads it. */
  leaderLock(group: number): string
  /** Whether the node was stopped between copying the data from its leader and catching up. */
  isInexact(): boolean
  forSingleNode(file: SnapshotFile, room: string): Promise<SnapshotFile>
}

export interface BackupOptions {
  readonly cluster?: ClusterSource | undefined
  /** What has to stay free if the backup goes to the broker's disk, so that it raises no alarm. */
  readonly diskLimitBytes: number
  /** Called before the files are copied. `pausedMs` is undefined if no broker runs. */
  onSnapshot(snapshot: Snapshot, pausedMs: number | undefined): Promise<void> | void
}

export async function backUp(
  dataDir: string,
  to: string,
  options: BackupOptions,
): Promise<Manifest> {
  const target = new TargetFolder(to, 'each backup needs a folder of its own')
  const { brokers, folders, release } = await openSource(dataDir, options.cluster)
  const snapshot = new Snapshot()
  try {
    if (brokers.length === 0 && options.cluster?.isInexact()) {
      throw new Error(
        'this node had not caught up after copying the data from its leader, so even old messages may be missing: back up another node, or run this one until `warren cluster status` shows it in sync',
      )
    }
    const paused = await Promise.all(brokers.map((ask) => ask('pause')))
    const time = paused[0]?.time ?? Date.now()
    for (const [group, folder] of folders.entries())
      snapshot.take(folder, paused[group]?.logEnds ?? [])
    const [resumed] = await Promise.all(brokers.map((ask) => ask('resume')))
    await options.onSnapshot(snapshot, resumed?.pausedMs)
    target.needRoom(
      snapshot.files,
      statSync(to).dev === statSync(dataDir).dev ? options.diskLimitBytes : 0,
    )
    const files: ListedFile[] = []
    for (const file of snapshot.files) {
      const { path, pieces, size } = (await options.cluster?.forSingleNode(file, to)) ?? file
      files.push({ path, size, sha256: target.write(`${dataFolder}/${path}`, pieces) })
    }
    await Promise.all(brokers.map((ask) => ask('end')))
    const manifest = {
      time: new Date(time).toISOString(),
      host: hostname(),
      dataDir,
      version: warrenVersion,
      files,
    }
    target.write(manifestName, [Buffer.from(`${JSON.stringify(manifest, null, 2)}\n`)])
    return manifest
  } catch (error) {
    target.discard()
    throw error
  } finally {
    release()
    snapshot.close()
  }
}

interface Source {
  readonly folders: readonly string[]
  /** One for each folder, or none if the node does not run. The directory is then locked, so that it does not start. */
  readonly brokers: readonly AskNode[]
  readonly release: () => void
}

async function openSource(dataDir: string, cluster: ClusterSource | undefined): Promise<Source> {
  const folders = cluster?.files ?? [dataDir]
  const folder = folders[0] as string
  if (
    statSync(folder, { throwIfNoEntry: false }) === undefined ||
    (cluster === undefined
      ? readFacts(folder) === undefined
      : !existsSync(join(folder, 'node.json')))
  ) {
    throw new Error(
      `${dataDir} is not a data directory: name the broker's with --data-dir or --config`,
    )
  }
  const lock = await lockDirectory(dataDir)
  if (lock.kind === 'busy')
    return running(
      folders,
      folders.map((_, group) => cluster?.leaderLock(group) ?? dataDir),
    )
  if (lock.kind === 'locked') return { folders, brokers: [], release: lock.release }
  throw new Error(
    `the file system of ${dataDir} has no locks (${lock.reason}), so a running broker would not be noticed: stop it and copy the directory`,
  )
}

function running(folders: readonly string[], locked: readonly string[]): Source {
  const sockets = locked.map((folder) => connectToOwner(folder))
  const release = (): void => {
    for (const socket of sockets) socket.destroy()
  }
  return { folders, brokers: sockets.map(leaseClient), release }
}
