// A file with the blocks that a standby has received, of all groups, in the order in which they came.
//
//   bytes of the ops (u32) | group (u32) | epoch (f64) | number (f64) | ops     ... and the next

import { nodeDisk } from '../../../store/files/disk.ts'
import type { BlockId } from '../../../store/format/feed-record.ts'
import type { Block } from './wire.ts'

const headBytes = 24

export class Spool {
  readonly path: string
  private fd: number | undefined
  private size = 0

  /** The file is made with the first block. */
  constructor(path: string) {
    this.path = path
  }

  get isEmpty(): boolean {
    return this.size === 0
  }

  add(group: number, { id, ops }: Block): void {
    const head = Buffer.alloc(headBytes)
    head.writeUInt32LE(ops.length, 0)
    head.writeUInt32LE(group, 4)
    head.writeDoubleLE(id.epoch, 8)
    head.writeDoubleLE(id.number, 16)
    this.fd ??= nodeDisk.open(this.path, true)
    nodeDisk.write(this.fd, head, headBytes, this.size)
    nodeDisk.write(this.fd, ops, ops.length, this.size + headBytes)
    this.size += headBytes + ops.length
  }

  clear(): void {
    if (this.fd !== undefined) nodeDisk.truncate(this.fd, 0)
    this.size = 0
  }

  /** The file is there afterwards, even without a block. */
  close(): void {
    nodeDisk.close(this.fd ?? nodeDisk.open(this.path, true))
    this.fd = undefined
  }
}

export function* readSpool(
  path: string,
): Generator<{ readonly group: number; readonly id: BlockId; readonly ops: Int32Array }> {
  const fd = nodeDisk.open(path)
  try {
    const head = Buffer.alloc(headBytes)
    for (let at = 0; nodeDisk.read(fd, head, 0, headBytes, at) > 0;) {
      const bytes = new Uint8Array(head.readUInt32LE(0))
      if (nodeDisk.read(fd, bytes, 0, bytes.length, at + headBytes) < bytes.length)
        throw new Error(`${path} is cut short`)
      at += headBytes + bytes.length
      const id = { epoch: head.readDoubleLE(8), number: head.readDoubleLE(16) }
      yield { group: head.readUInt32LE(4), id, ops: new Int32Array(bytes.buffer) }
    }
  } finally {
    nodeDisk.close(fd)
  }
}
