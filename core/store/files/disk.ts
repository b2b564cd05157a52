// The few file operations that the store needs, in one place, so that tests can make them fail.

import {
  closeSync,
  constants,
  existsSync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { volumeOf } from '../../../shared/volume.ts'

/** Node.js refuses a single read of 2 GiB. */
const readBytesMax = 2 ** 30

export interface Disk {
  /**
   * Opens a file for reading and writing, and with `create` creates it if it doesn't exist. Returns
   * a file descriptor.
   */
  open(path: string, create?: boolean): number
  close(fd: number): void
  size(fd: number): number
  /** Writes all of `bytes[0, size)` at `position`. Throws when it can't. */
  write(fd: number, bytes: Uint8Array, size: number, position: number): void
  /** Reads up to `size` bytes into `bytes[at..]`; returns how many there were. */
  read(fd: number, bytes: Uint8Array, at: number, size: number, position: number): number
  sync(fd: number): void
  /** Cuts the file behind `size` bytes. */
  truncate(fd: number, size: number): void
  rename(from: string, to: string): void
  remove(path: string): void
  /** Removes a folder with all that is in it. */
  removeFolder(path: string): void
  /**
   * Creates a folder, and all missing folders above it, so that they are still there after a crash.
   */
  makeFolder(path: string): void
  /** Makes renames, new and removed files in the folder durable. */
  syncFolder(path: string): void
  list(path: string): string[]
  /** Bytes that the file system of `path` has free for us. */
  freeBytes(path: string): number
  /**
   * Changes become durable in the order in which they are made, in all files. So a sync that only has to come before
   * later writes can be left out. That is so in a cluster, where each sync is a round trip.
   */
  readonly keepsOrder?: boolean
  /** See `batchRemovals`. */
  batchRemovals?<T>(work: () => T): T
  /** See `syncAll`. It gets at least two files. */
  syncAll?(fds: readonly number[]): void
}

/** Syncs files in any order, or at the same time. If this throws, any of them may be unsynced. */
export function syncAll(disk: Disk, fds: readonly number[]): void {
  if (fds.length > 1 && disk.syncAll !== undefined) disk.syncAll(fds)
  else for (const fd of fds) disk.sync(fd)
}

/** In a cluster, the removals of `work` share round trips. Other threads may see those files until it has returned. */
export function batchRemovals<T>(disk: Disk, work: () => T): T {
  return disk.batchRemovals === undefined ? work() : disk.batchRemovals(work)
}

/** Whether an error means that the disk or our quota is full. Later the same write may succeed. */
export function isNoSpace(error: unknown): boolean {
  return error instanceof Error && 'code' in error && noSpaceCodes.has(String(error.code))
}

const noSpaceCodes: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT'])

/** Whether a file could not be opened because too many are. Later that may succeed. */
export function isOutOfDescriptors(error: unknown): boolean {
  return error instanceof Error && 'code' in error && /^E[MN]FILE$/.test(String(error.code))
}

/** Unlike `existsSync`, this throws if the disk cannot tell. */
export function exists(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined
}

/** O_RDWR | O_CREAT, without truncation. */
const createFlags: number = constants.O_RDWR | constants.O_CREAT

export const nodeDisk: Disk = {
  open: (path, create) => openSync(path, create ? createFlags : 'r+', 0o600),
  close: closeSync,
  size: (fd) => fstatSync(fd).size,
  write: (fd, bytes, size, position) => {
    let done = 0
    while (done < size) done += writeSync(fd, bytes, done, size - done, position + done)
  },
  read: (fd, bytes, at, size, position) => {
    let done = 0
    while (done < size) {
      const got = readSync(
        fd,
        bytes,
        at + done,
        Math.min(size - done, readBytesMax),
        position + done,
      )
      if (got === 0) break
      done += got
    }
    return done
  },
  sync: fdatasyncSync,
  truncate: ftruncateSync,
  rename: renameSync,
  remove: (path) => rmSync(path, { force: true }),
  removeFolder: (path) => rmSync(path, { force: true, recursive: true }),
  makeFolder: (path) => makeFolder(path, 0o700),
  syncFolder,
  list: (path) => readdirSync(path),
  freeBytes: (path) => volumeOf(statfsSync(path)).freeBytes,
}

/**
 * Creates a folder, and all missing ones above it, and syncs each into its parent. Not with the
 * recursive mode of Node.js, which never returns if an existing folder can't contain others (as in
 * /proc).
 */
export function makeFolder(path: string, mode: number): void {
  const missing: string[] = []
  for (let at = path; !existsSync(at) && dirname(at) !== at; at = dirname(at)) missing.push(at)
  for (let folder = missing.pop(); folder !== undefined; folder = missing.pop()) {
    try {
      mkdirSync(folder, { mode })
    } catch (error) {
      // Another process has created it meanwhile. If there is a file in its place, the check below
      // finds it.
      if (!isThere(error)) throw error
    }
    try {
      syncFolder(dirname(folder))
    } catch (error) {
      // The next attempt would find the folder, and take it for durable.
      rmdirSync(folder)
      throw error
    }
  }
  if (!statSync(path).isDirectory()) throw new Error(`${path} is a file, not a folder`)
}

function isThere(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'EEXIST'
}

/** Creates an empty file durably. False if the disk refuses. */
export function placeMark(disk: Disk, path: string): boolean {
  return placeMarks(disk, dirname(path), [path])
}

/** As `placeMark`, with one sync for all `paths`, which are in `folder`. */
export function placeMarks(disk: Disk, folder: string, paths: readonly string[]): boolean {
  try {
    disk.makeFolder(folder)
    for (const path of paths) disk.close(disk.open(path, true))
    disk.syncFolder(folder)
    return true
  } catch {
    return false
  }
}

/** Makes renames, new and removed files in the folder durable. */
export function syncFolder(path: string): void {
  // Windows can't sync folders.
  if (process.platform === 'win32') return
  const fd = openSync(path, 'r')
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}
