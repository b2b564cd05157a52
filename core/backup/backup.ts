// `warren backup`: copies a data directory as it is at one moment, whether or not a broker runs on it.

import { existsSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { warrenVersion } from '../../shared/version.ts'
import { connectToOwner, lockDirectory } from '../store/files/directory-lock.ts'
import { readFacts } from '../store/files/node-directory.ts'
import { TargetFolder } from './files.ts'
import { leaseClient } from './lease.ts'
import type { Manifest } from './manifest.ts'
import { dataFolder, manifestName } from './manifest.ts'
import { Snapshot } from './snapshot.ts'

export interface BackupOptions {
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
  if (!existsSync(dataDir) || readFacts(dataDir) === undefined) {
    throw new Error(
      `${dataDir} is not a data directory: name the broker's with --data-dir or --config`,
    )
  }
  const target = new TargetFolder(to, 'each backup needs a folder of its own')
  const lock = await lockDirectory(dataDir)
  if (lock.kind === 'unsupported') {
    throw new Error(
      `the file system of ${dataDir} has no sockets (${lock.reason}), so the broker cannot be reached: stop it and copy the directory`,
    )
  }
  const socket = lock.kind === 'busy' ? connectToOwner(dataDir) : undefined
  const ask = socket && leaseClient(socket)
  const snapshot = new Snapshot(dataDir)
  try {
    const { logEnds, time } = (await ask?.('pause')) ?? { logEnds: [], time: Date.now() }
    snapshot.take(logEnds)
    await options.onSnapshot(snapshot, (await ask?.('resume'))?.pausedMs)
    target.needRoom(
      snapshot.files,
      statSync(to).dev === statSync(dataDir).dev ? options.diskLimitBytes : 0,
    )
    const files = snapshot.files.map(({ path, pieces, size }) => ({
      path,
      size,
      sha256: target.write(`${dataFolder}/${path}`, pieces),
    }))
    await ask?.('end')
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
    // First, since the broker may still be paused, and removing files needs descriptors.
    socket?.destroy()
    snapshot.close()
    target.discard()
    throw error
  } finally {
    snapshot.close()
    if (lock.kind === 'locked') lock.release()
  }
}
