// What the writing threads of a single node load if it has a standby (see core/store/files/thread-storage.ts). They write
// to the local disk as always, and then put each change into the ring, from which the standby is served.
//
// That happens before the change is synced, and so before anything that depends on it. So the ops up to any point of the
// ring give the files that a crash could have left.

import { readFileSync, statSync } from 'node:fs'
import { join, sep } from 'node:path'
import { BroadcastChannel } from 'node:worker_threads'
import type { Disk } from '../../store/files/disk.ts'
import { nodeDisk } from '../../store/files/disk.ts'
import type { RowsFrom, TableName, ThreadStorage } from '../../store/files/thread-storage.ts'
import { RowBatch } from '../../store/metadata/row-batch.ts'
import type { FileOp } from './file-op.ts'
import { dataBytesMax, FileOpKind, writeOps } from './file-op.ts'
import { OpRing } from './op-ring.ts'

/**
 * The kind of a file op that is in no feed. It has a piece of a batch of rows for the table `path`, and `position` says
 * how many bytes of the batch follow.
 */
export const rowsOpKind = 64

export interface TapStart {
  /** Path of the module that exports `openTappedStorage`. */
  readonly module: string
  readonly folder: string
  readonly memory: SharedArrayBuffer
  readonly bytes: number
}

/** The name of the BroadcastChannel on which the main thread reads the tables from the metadata thread. */
export const tablesChannel = 'warren.tables'

export interface TableQuestion {
  readonly id: number
  readonly table: TableName
  readonly start: Uint8Array | undefined
}

export interface TableAnswer {
  readonly id: number
  readonly rows: Uint8Array
  /** The key to go on with, unless that was all. */
  readonly next?: Uint8Array | undefined
  readonly failure?: string
}

/** Declarations wait while one page is read. */
const pageBytes: number = 256 * 1024

/** Whether a standby gets the file or folder with this path, from the data directory on. */
export function isCopied(name: string): boolean {
  return /^(node\.json$|shard-\d+)/.test(name) && !/[\\/](damaged|spare-)/.test(name)
}

export function tappedStorage({ folder, memory, bytes }: TapStart): ThreadStorage {
  const ring = new OpRing(memory, bytes)
  return {
    disk: tappedDisk(folder, ring),
    tap: { onRows: (table, batches) => ring.append(rowOps(table, batches)), serveTables },
  }
}

export function tappedDisk(folder: string, ring: OpRing): Disk {
  const prefix = join(folder, sep)
  const names = new Map<number, string | undefined>()
  const nameOf = (path: string): string | undefined => {
    const name = path.slice(prefix.length)
    return path.startsWith(prefix) && isCopied(name) ? name : undefined
  }
  const tell = (kind: number, path: string | undefined, position = 0): void => {
    if (path !== undefined) ring.append([{ kind, path, position }])
  }
  return {
    ...nodeDisk,
    open: (path, mayCreate) => {
      const fd = nodeDisk.open(path, mayCreate)
      names.set(fd, nameOf(path))
      if (mayCreate) tell(FileOpKind.create, names.get(fd))
      return fd
    },
    close: (fd) => {
      names.delete(fd)
      nodeDisk.close(fd)
    },
    write: (fd, bytes, size, position) => {
      nodeDisk.write(fd, bytes, size, position)
      const name = names.get(fd)
      if (name !== undefined) ring.append(writeOps(name, position, bytes.subarray(0, size)))
    },
    truncate: (fd, size) => {
      nodeDisk.truncate(fd, size)
      tell(FileOpKind.truncate, names.get(fd), size)
    },
    rename: (from, to) => {
      const ops = renameOps(from, nameOf(from), nameOf(to))
      nodeDisk.rename(from, to)
      ring.append(ops)
    },
    remove: (path) => {
      nodeDisk.remove(path)
      tell(FileOpKind.remove, nameOf(path))
    },
    removeFolder: (path) => {
      nodeDisk.removeFolder(path)
      tell(FileOpKind.removeFolder, nameOf(path))
    },
    makeFolder: (path) => {
      nodeDisk.makeFolder(path)
      tell(FileOpKind.makeFolder, nameOf(path))
    },
  }
}

/**
 * A rename cannot be applied twice, so all threads would have to wait with theirs while a copy begins. These ops can.
 * Nearly all renames lead into the trash, or to and from the spare files of the log, which are as good as zeros.
 */
function renameOps(path: string, from: string | undefined, to: string | undefined): FileOp[] {
  const removal = from === undefined ? [] : [{ kind: FileOpKind.removeFolder, path: from }]
  if (to === undefined) return removal
  const content = from === undefined ? [] : writeOps(to, 0, readFileSync(path))
  const resize = { kind: FileOpKind.truncate, path: to, position: statSync(path).size }
  return [resize, ...content, ...removal]
}

function rowOps(path: TableName, batches: readonly Uint8Array[]): FileOp[] {
  const rows = Buffer.concat(batches)
  return Array.from({ length: Math.ceil(rows.length / dataBytesMax) }, (_, index) => {
    const end = Math.min(rows.length, (index + 1) * dataBytesMax)
    const data = rows.subarray(index * dataBytesMax, end)
    return { kind: rowsOpKind, path, position: rows.length - end, data }
  })
}

function serveTables(rowsFrom: RowsFrom): void {
  const channel = new BroadcastChannel(tablesChannel)
  channel.onmessage = ({ data }) => {
    const { id, table, start } = data as TableQuestion
    try {
      channel.postMessage({ id, ...pageOf(rowsFrom, table, start) } satisfies TableAnswer)
    } catch (error) {
      const failure = `the table ${table} cannot be read: ${(error as Error).message}`
      channel.postMessage({ id, rows: new Uint8Array(), failure } satisfies TableAnswer)
    }
  }
  channel.unref()
}

function pageOf(
  rowsFrom: RowsFrom,
  table: TableName,
  start: Uint8Array | undefined,
): Omit<TableAnswer, 'id'> {
  const batch = new RowBatch()
  for (const { key, value } of rowsFrom(table, start && Buffer.from(start))) {
    if (batch.size >= pageBytes) return { rows: batch.take(), next: new Uint8Array(key) }
    batch.put(key, value)
  }
  return { rows: batch.take() }
}
