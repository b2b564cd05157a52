// The folder `standby/` in the data directory of a standby or of a primary:
//
//   lock           the socket on which `warren standby` reaches the running node
//   primary.json   on a single primary: the id of its data (single-primary.ts)
//   state.json     on a standby, also after its promotion: see StandbyState
//   replica*/      its copy of each group of shards, as a node of a cluster has it
//   changes        what it has received and not applied completely (standby-store.ts)
//   copy-N/        the new copy of a group, until it is exact
//   copied         after the promotion: which messages it had, until the old primary has heard that
//   scratch/       temporary files, which are removed at each start

import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { LeftBehind } from '../../../../shared/standby.ts'
import { nodeDisk } from '../../../store/files/disk.ts'
import { standbyFolder, standbyStateFile } from '../../../store/files/layout.ts'
import { DataDirectoryError } from '../../../store/files/node-directory.ts'
import { replaceFile } from '../../replica/replicated-disk.ts'
import type { Welcome } from './wire.ts'

/** The moment up to which the files have all that the primary had confirmed, in milliseconds since 1970. */
export interface CopyTime {
  readonly ownClock: number
  readonly primaryClock: number
}

export interface StandbyState {
  /** The primary that it follows, once it has reached one. */
  readonly primary?: Welcome
  /** It is there once the first copy is complete, and may be a little older than the files. */
  readonly copy?: CopyTime
  readonly promotion?: {
    readonly at: number
    readonly lagMs: number
    /** The data directory is that of a broker. Until then, a start makes it again. */
    readonly isDone: boolean
  }
  /** What the old primary has answered after the promotion. */
  readonly left?: LeftBehind
}

export function standbyFile(dataDir: string, name: string): string {
  return join(standbyFolder(dataDir), name)
}

export function readState(dataDir: string): StandbyState | undefined {
  return readJson(standbyStateFile(dataDir))
}

export function updateState(dataDir: string, change: StandbyState): void {
  writeJson(standbyStateFile(dataDir), { ...readState(dataDir), ...change })
}

export function readJson<T>(file: string): T | undefined {
  try {
    return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined
  } catch (error) {
    throw new DataDirectoryError(`${file} cannot be read: ${(error as Error).message}`)
  }
}

export function writeJson(file: string, value: object): void {
  storeFile(file, Buffer.from(`${JSON.stringify(value)}\n`))
}

/** After a crash, there is the old file or the new one. */
export function storeFile(file: string, content: Uint8Array): void {
  nodeDisk.makeFolder(dirname(file))
  replaceFile(nodeDisk, file, content)
  nodeDisk.syncFolder(dirname(file))
}

export function emptyScratch(dataDir: string): string {
  const scratch = standbyFile(dataDir, 'scratch')
  nodeDisk.removeFolder(scratch)
  nodeDisk.makeFolder(scratch)
  return scratch
}
