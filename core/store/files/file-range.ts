// A small file with numbers that say which other files there have to be. Without it, nothing would show that the
// first or the last of a series is gone. It is overwritten in place, and says nothing if it is empty or torn.

import { dirname } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Disk } from './disk.ts'

const rangeBytes = 20

export type FileRange = readonly [first: number, last: number]

export function readFileRange(disk: Disk, path: string): FileRange | undefined {
  const bytes = Buffer.alloc(rangeBytes)
  try {
    withFile(disk, path, false, (fd) => disk.read(fd, bytes, 0, rangeBytes, 0))
  } catch {
    return undefined
  }
  if (bytes.readUInt32LE(16) !== crc32(bytes.subarray(0, 16))) return undefined
  return [bytes.readDoubleLE(0), bytes.readDoubleLE(8)]
}

/** False if the disk refuses. It needs no sync if the old numbers would only say less. */
export function writeFileRange(
  disk: Disk,
  path: string,
  range: FileRange,
  isSynced = false,
): boolean {
  const bytes = Buffer.alloc(rangeBytes)
  bytes.writeDoubleLE(range[0], 0)
  bytes.writeDoubleLE(range[1], 8)
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 16)), 16)
  try {
    withFile(disk, path, true, (fd) => {
      disk.write(fd, bytes, rangeBytes, 0)
      if (!isSynced || disk.keepsOrder === true) return
      disk.sync(fd)
      disk.syncFolder(dirname(path))
    })
    return true
  } catch {
    return false
  }
}

function withFile(disk: Disk, path: string, create: boolean, use: (fd: number) => void): void {
  const fd = disk.open(path, create)
  try {
    use(fd)
  } finally {
    disk.close(fd)
  }
}
