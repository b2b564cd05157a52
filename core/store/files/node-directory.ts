// The folder that holds everything a node keeps on disk:
//
//   node.json    format of the folder, number of shards, version that made it
//   lock*        see directory-lock.ts
//   clean-stop   there only between an orderly stop and the next start
//   *-begun      say that a file or folder was there, so that its loss is noticed
//   metadata/    the registry's tables
//   shard-<n>/   messages of shard n
//   reshard/     see core/store/reshard/reshard.ts
//   scratch/     removed files whose space is not free yet

import { randomInt } from 'node:crypto'
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeSync,
} from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { warrenVersion } from '../../../shared/version.ts'
import type { HeldLock, ServeClients } from './directory-lock.ts'
import { lockDirectory } from './directory-lock.ts'
import { isNoSpace, makeFolder, syncFolder } from './disk.ts'
import { clusterFile, metadataFolder, replicaFolder, reshardFolder } from './layout.ts'

/** Increased whenever older versions of Warren could not read what this one writes. */
const format = 1

/** The data directory can't be used. The text says why and what to do. */
export class DataDirectoryError extends Error {
  override readonly name = 'DataDirectoryError'
}

/** The content of `node.json`. */
export interface NodeFacts {
  readonly format: number
  /** Number of shards. It decides where a queue is stored, so only `warren reshard` changes it. */
  readonly shards: number
  readonly version: string
  /**
   * The value from which checksums start (see wal-format.ts): a 32-bit number that nobody outside
   * knows.
   */
  readonly salt: number
}

/** A locked data directory. */
export interface DataDirectory {
  /** Absolute path. */
  readonly path: string
  readonly facts: NodeFacts
  /** False if the directory was created just now. */
  readonly existed: boolean
  /** Whether the last process shut down in order. */
  readonly stoppedCleanly: boolean
  readonly serve?: ServeClients | undefined
  /** Notes an orderly shutdown, when everything is on disk. */
  markCleanStop(): void
  release(): void
}

/**
 * Opens or creates the data directory and locks it. A new one gets `shards` shards. If
 * `shardsFixed`, an existing one must have that number too. Throws DataDirectoryError.
 */
export async function openDataDirectory(
  dir: string,
  shards: number,
  shardsFixed: boolean,
): Promise<DataDirectory> {
  const path = resolve(dir)
  let release = (): void => {}
  try {
    makeFolder(path, 0o750)
    const lock = await requireLock(path)
    release = lock.release
    const existing = readFacts(path)
    if (existing !== undefined && shardsFixed && existing.shards !== shards) {
      throw new DataDirectoryError(
        `data directory ${path} was made with shards = ${existing.shards} and its messages lie by ` +
          `that number: leave the setting away, or run \`warren reshard ${shards}\` first`,
      )
    }
    const facts = existing ?? newFacts(shards)
    if (existing === undefined) writeFile(path, 'node.json', `${JSON.stringify(facts, null, 2)}\n`)
    dropUnfinishedShards(path)
    const stoppedCleanly = takeCleanStop(path)
    return {
      path,
      facts,
      existed: existing !== undefined,
      stoppedCleanly,
      serve: lock.serve,
      markCleanStop: () => writeFile(path, cleanStop, `${new Date().toISOString()}\n`),
      release,
    }
  } catch (error) {
    release()
    throw unusableDirectory(path, error)
  }
}

export function unusableDirectory(path: string, error: unknown): DataDirectoryError {
  if (error instanceof DataDirectoryError) return error
  return new DataDirectoryError(`data directory ${path} cannot be used: ${causeOf(path, error)}`)
}

/**
 * Reads `node.json` in a data directory; undefined if the directory is empty. Throws
 * DataDirectoryError.
 */
export function readFacts(path: string): NodeFacts | undefined {
  if (existsSync(clusterFile(path)) || existsSync(replicaFolder(path))) {
    throw new DataDirectoryError(
      `data directory ${path} is that of a cluster node: only \`warren start\` with the cluster's settings can use it`,
    )
  }
  const file = join(path, 'node.json')
  if (!existsSync(file)) {
    const left = readdirSync(path).filter((name) => name === 'metadata' || isShard(name))
    if (left.length === 0) return undefined
    throw new DataDirectoryError(
      `${path} holds ${left.join(', ')} but no node.json: part of the data directory is missing (data_missing)`,
    )
  }
  const facts = parseFacts(readFileSync(file, 'utf8'))
  if (facts === undefined) {
    const shards = unfinishedShards(path)
    throw new DataDirectoryError(
      shards === undefined
        ? `${file} is damaged`
        : `resharding of ${path} was interrupted: run \`warren reshard ${shards}\` again, which completes it`,
    )
  }
  if (facts.format > format) {
    throw new DataDirectoryError(
      `data directory ${path} has format ${facts.format}, written by Warren ${facts.version}; ` +
        `this is Warren ${warrenVersion}, which reads formats up to ${format}`,
    )
  }
  const tables = join(metadataFolder(path), 'data.mdb')
  if (existsSync(tables)) return facts
  if (readdirSync(path).some(isShard))
    throw new DataDirectoryError(`${tables} is missing, though messages are there (data_missing)`)
  if (existsSync(join(path, 'metadata-begun')))
    throw new DataDirectoryError(
      `${tables} is missing, and with it all that is declared (data_missing)`,
    )
  return facts
}

/** The new number of shards, if `warren reshard` has begun to replace the old ones and has not finished. */
export function unfinishedShards(path: string): number | undefined {
  const found = /"unfinishedShards": (\d+)/.exec(readFileSync(join(path, 'node.json'), 'utf8'))
  return found === null ? undefined : Number(found[1])
}

/** What `warren reshard` has written before it was interrupted is out of date once a broker runs. */
function dropUnfinishedShards(path: string): void {
  try {
    rmSync(reshardFolder(path), { force: true, recursive: true })
  } catch {
    // They may be root's. They only take space, until the next attempt removes them.
  }
}

/** Whether the last shutdown was an orderly one. */
export function hasCleanStop(path: string): boolean {
  return existsSync(join(path, cleanStop))
}

export const cleanStop = 'clean-stop'

function isShard(name: string): boolean {
  return /^shard-\d+$/.test(name)
}

/** Locks a data directory. Throws DataDirectoryError if that is not possible. */
export async function requireLock(path: string): Promise<HeldLock> {
  const lock = await lockDirectory(path)
  if (lock.kind === 'locked') return lock
  if (lock.kind === 'unsupported') {
    throw new DataDirectoryError(
      `data directory ${path} cannot be locked against a second broker (${lock.reason}): put it on a local disk, or mount it with locks`,
    )
  }
  const who =
    lock.pid === undefined ? 'another process, perhaps on another machine' : `process ${lock.pid}`
  throw new DataDirectoryError(`data directory ${path} is in use by ${who}`)
}

export function newFacts(shards: number): NodeFacts {
  return { format, shards, version: warrenVersion, salt: randomInt(2 ** 32) }
}

function parseFacts(text: string): NodeFacts | undefined {
  try {
    const { format, shards, version, salt = 0 } = JSON.parse(text) as Record<string, unknown>
    const numbers = [format, shards, salt].every((value) => Number.isInteger(value))
    if (!numbers || Number(shards) <= 0) return undefined
    return {
      format: Number(format),
      shards: Number(shards),
      version: String(version),
      salt: Number(salt),
    }
  } catch {
    return undefined
  }
}

/** Removes the file that marks an orderly shutdown, durably. True if it was there. */
function takeCleanStop(path: string): boolean {
  if (!hasCleanStop(path)) return false
  rmSync(join(path, cleanStop))
  syncFolder(path)
  return true
}

/**
 * Writes a new file, syncs it, and renames it over the old one. So after a crash there is either
 * the old file or the new one, and never a part of it.
 */
function writeFile(folder: string, name: string, text: string): void {
  const aside = join(folder, `${name}.new`)
  const file = openSync(aside, 'w', 0o640)
  try {
    writeSync(file, text)
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
  renameSync(aside, join(folder, name))
  syncFolder(folder)
}

/** Explains why the directory can't be written to. For other errors, returns their own text. */
function causeOf(path: string, error: unknown): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  // ENOENT does not mean that something is missing here. Some file systems report it if no folder
  // can be created in them, and Node.js does if the file system is read-only.
  const found = code === 'ENOENT' ? refusalIn(nearestFolder(path)) : code
  if (found === 'EROFS') return 'its file system is read-only'
  if (found === 'EACCES') return 'it may not be written to by this user'
  if (isNoSpace(error))
    return 'its disk is full, so enlarge the volume or remove other files from it'
  if (code === 'ENOENT') return `no folder can be made in ${nearestFolder(path)}`
  return textOf(error)
}

/** The nearest folder at `path` or above it that exists. */
function nearestFolder(path: string): string {
  let at = path
  while (!existsSync(at) && dirname(at) !== at) at = dirname(at)
  return at
}

/** The error code that explains why `folder` can't be written to; undefined if it can. */
function refusalIn(folder: string): unknown {
  try {
    accessSync(folder, constants.W_OK)
    return undefined
  } catch (error) {
    return (error as NodeJS.ErrnoException).code
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
