// A disk on which a chosen call fails. If all later calls fail too, that is a crash at this point. It can
// also lose power, which takes back some of what was not synced.

import { existsSync, fstatSync, linkSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Disk } from '../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../core/store/files/disk.ts'
import type { Random } from '../../sim/random.ts'
import { newFolder } from './store-bench.ts'

const sectorBytes = 512

/** A file with writes that are not synced. It is kept open, since it may be renamed or removed. */
interface DirtyFile {
  readonly fd: number
  readonly overwritten: { readonly position: number; readonly bytes: Buffer }[]
}

export class UnreliableDisk {
  readonly disk: Disk
  private good = 0
  private bad = 0
  private readonly open = new Set<number>()
  /** By inode. */
  private readonly dirty = new Map<number, DirtyFile>()
  /** For each folder, how to take back its changes that are not synced. */
  private readonly folderChanges = new Map<string, (() => void)[]>()
  private readonly removedFolder = newFolder()
  private removed = 0

  constructor() {
    const checked =
      <A extends unknown[]>(call: (...args: A) => void) =>
      (...args: A): void => {
        if (this.fails()) throw refusal()
        call(...args)
      }
    const create = checked((path: string) => {
      nodeDisk.close(nodeDisk.open(path, true))
      this.changed(path, () => rmSync(path))
    })
    this.disk = {
      ...nodeDisk,
      open: (path, creates) => {
        if (creates && !existsSync(path)) create(path)
        const fd = nodeDisk.open(path)
        this.open.add(fd)
        return fd
      },
      close: (fd) => {
        if (this.dirty.get(fstatSync(fd).ino)?.fd === fd) return
        this.open.delete(fd)
        nodeDisk.close(fd)
      },
      write: (fd, bytes, size, position) => {
        const fails = this.fails()
        this.remember(fd, size, position)
        // A write may end in the middle, but no disk tears one of only eight bytes.
        nodeDisk.write(fd, bytes, fails ? (size > 8 ? size >> 1 : 0) : size, position)
        if (fails) throw refusal()
      },
      sync: checked((fd) => this.dirty.delete(fstatSync(fd).ino)),
      syncFolder: checked((path) => this.folderChanges.delete(path)),
      truncate: checked(nodeDisk.truncate),
      rename: checked((from, to) => {
        renameSync(from, to)
        this.changed(to, () => renameSync(to, from))
      }),
      remove: checked((path) => {
        if (!existsSync(path)) return
        const kept = join(this.removedFolder, `${this.removed++}`)
        renameSync(path, kept)
        this.changed(path, () => linkSync(kept, path))
      }),
    }
  }

  /** After `good` more calls that change something, `bad` of them fail. */
  plan(good: number, bad: number): void {
    this.good = good
    this.bad = bad
  }

  /** Files lose any of the sectors that were not synced, and folders their last changes. */
  losePower(random: Random): void {
    for (const { fd, overwritten } of this.dirty.values()) {
      for (const { position, bytes } of overwritten.toReversed()) {
        const end = Math.min(position + bytes.length, nodeDisk.size(fd))
        const somewhere = position + random.below(bytes.length + 1)
        const cut = Math.max(position, somewhere - (somewhere % sectorBytes))
        const lastSector = Math.max(position, end - 1 - ((end - 1) % sectorBytes))
        const lost = [
          [position, cut],
          [cut, end],
          [lastSector, end],
          [end, end],
          [end, end],
        ]
        const [from, to] = random.pick(lost) as [number, number]
        nodeDisk.write(fd, bytes.subarray(from - position), Math.min(to, end) - from, from)
      }
    }
    for (const changes of this.folderChanges.values()) {
      for (const undo of changes.slice(random.below(changes.length + 1)).reverse()) undo()
    }
    this.dirty.clear()
    this.folderChanges.clear()
    this.reset()
  }

  /** The process is killed, or the machine loses power. Afterwards the disk works again. */
  crash(random: Random): void {
    if (random.chance(0.5)) this.losePower(random)
    else this.reset()
  }

  private reset(): void {
    for (const fd of this.open) this.disk.close(fd)
    this.plan(0, 0)
  }

  private fails(): boolean {
    return this.good-- <= 0 && this.bad-- > 0
  }

  private remember(fd: number, size: number, position: number): void {
    const { ino } = fstatSync(fd)
    const file = this.dirty.get(ino) ?? { fd, overwritten: [] }
    const bytes = Buffer.alloc(size)
    nodeDisk.read(fd, bytes, 0, size, position)
    file.overwritten.push({ position, bytes })
    this.dirty.set(ino, file)
  }

  private changed(path: string, undo: () => void): void {
    const folder = dirname(path)
    this.folderChanges.set(folder, [...(this.folderChanges.get(folder) ?? []), undo])
  }
}

function refusal(): Error {
  return Object.assign(new Error('EIO: made to fail'), { code: 'EIO' })
}
