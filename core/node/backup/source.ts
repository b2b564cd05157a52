// Where a backup gets its files: from a data directory, or in a cluster from one source for each group of shards.

import { connectToOwner, lockDirectory } from '../../store/files/directory-lock.ts'
import { checksumOf } from './files.ts'
import type { PausedNode } from './lease.ts'
import { leaseClient } from './lease.ts'
import { Snapshot } from './snapshot.ts'

export interface SourceFile {
  /** From the data directory on, with slashes. */
  readonly path: string
  readonly size: number
  /** `pieces` are made from another file, which `size` and `checksum` describe. */
  readonly isConverted?: true
  /** It is computed where the file is. */
  checksum(onProgress?: () => void): Promise<string>
  pieces(): Iterable<Buffer> | AsyncIterable<Buffer>
}

export interface Capture {
  readonly files: readonly SourceFile[]
  /** Undefined if no broker runs. */
  readonly pausedMs: number | undefined
}

/** The methods are called in this order. The first three are the requests of lease.ts. */
export interface Source {
  pause(): Promise<void>
  /** Takes a snapshot, and ends the pause. */
  capture(): Promise<Capture>
  /** Throws if what was read may not be that of the snapshot. */
  end(): Promise<void>
  close(): void
}

/** The files in `folder`. A broker that runs on them is reached by the lock of the folder `locked`. */
export function folderSource(folder: string, locked?: string): Source {
  const socket = locked === undefined ? undefined : connectToOwner(locked)
  const ask = socket && leaseClient(socket)
  const snapshot = new Snapshot()
  let paused: PausedNode | undefined
  return {
    pause: async () => {
      paused = await ask?.('pause')
    },
    capture: async () => {
      snapshot.take(folder, paused?.logEnds ?? [])
      const resumed = await ask?.('resume')
      const files = snapshot.files.map(({ path, size, pieces }) => ({
        path,
        size,
        pieces,
        checksum: async (onProgress?: () => void) => checksumOf(pieces(), onProgress),
      }))
      return { files, pausedMs: resumed?.pausedMs }
    },
    end: async () => void (await ask?.('end')),
    close: () => {
      socket?.destroy()
      snapshot.close()
    },
  }
}

/** Keeps a broker from starting on a data directory, until `held` is disposed. False if one runs. */
export async function lockIfStopped(dataDir: string, held: DisposableStack): Promise<boolean> {
  const lock = await lockDirectory(dataDir)
  if (lock.kind === 'unsupported') {
    throw new Error(
      `the file system of ${dataDir} has no locks (${lock.reason}), so a running broker would not be noticed: stop it and copy the directory`,
    )
  }
  if (lock.kind === 'locked') held.defer(lock.release)
  return lock.kind === 'locked'
}

/** Has `source` closed when `held` is disposed. */
export function hold(source: Source, held: DisposableStack): Source {
  return held.adopt(source, () => source.close())
}
