// Copies a replica to a node that is new, or was away for so long that the feed does not reach back to it.
//
// The files are hard-linked at one position of the feed, and read while they go on changing. So the copy may
// contain parts of later writes, as a replica does after a crash, and following the feed makes it exact.

import {
  createReadStream,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
} from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Disk } from '../store/files/disk.ts'
import type { FileOp } from './file-op.ts'
import { dataBytesMax, decodeOp, encodeOp, FileOpKind, wordsOfOp, writeOps } from './file-op.ts'
import { FileTree, syncIfThere } from './file-tree.ts'
import type { Replica, ReplicaPosition } from './replica.ts'
import { replicaFiles, writeCheckpoint } from './replica.ts'

/** The words of a file op, or as the last part the position of the snapshot. */
export type SnapshotPart = Uint8Array | ReplicaPosition

/** `folder` is that of `replica`. The links are made in `scratch`. */
export async function sendSnapshot(
  folder: string,
  replica: Replica,
  scratch: string,
  send: (part: SnapshotPart) => Promise<void>,
): Promise<void> {
  const { position } = replica
  const links = mkdtempSync(join(scratch, 'snapshot-'))
  const sendOp = (op: FileOp): Promise<void> => {
    const words = new Int32Array(wordsOfOp(op))
    encodeOp(op, words)
    return send(Buffer.from(words.buffer))
  }
  try {
    for (const { kind, path } of linkTree(replicaFiles(folder), links, '')) {
      await sendOp({ kind, path })
      if (kind !== FileOpKind.create) continue
      let at = 0
      for await (const data of createReadStream(join(links, path), {
        highWaterMark: 16 * dataBytesMax,
      })) {
        await Promise.all(writeOps(path, at, data).map(sendOp))
        at += data.length
      }
    }
    const { id, failure } = replica
    // A block that the disk has refused may be in the files in part.
    await send({
      ...position,
      exactAt: failure === undefined ? id : { ...id, number: id.number + 1 },
    })
  } finally {
    await rm(links, { recursive: true, force: true })
  }
}

/** Replaces the replica in `folder`, but only when the whole snapshot is on disk. */
export async function receiveSnapshot(
  disk: Disk,
  folder: string,
  scratch: string,
  receive: () => Promise<SnapshotPart>,
): Promise<void> {
  const work = mkdtempSync(join(scratch, 'snapshot-'))
  const [copy, old] = [join(work, 'new'), join(work, 'old')]
  const tree = new FileTree(disk, replicaFiles(copy))
  try {
    let part = await receive()
    while (part instanceof Uint8Array) {
      tree.apply(decodeOp(new Int32Array(new Uint8Array(part).buffer)))
      part = await receive()
    }
    await tree.syncInBackground()
    await syncIfThere(writeCheckpoint(disk, copy, part))
    disk.syncFolder(copy)
    if (existsSync(folder)) disk.rename(folder, old)
    disk.rename(copy, folder)
    disk.syncFolder(dirname(folder))
  } finally {
    tree.close()
    // If the old replica cannot be put back either, this throws, and nothing is removed.
    if (existsSync(old) && !existsSync(folder)) disk.rename(old, folder)
    await rm(work, { recursive: true, force: true })
  }
}

/** Returns the ops that create the same folders and empty files. */
function linkTree(from: string, to: string, below: string): FileOp[] {
  return readdirSync(join(from, below), { withFileTypes: true }).flatMap((entry): FileOp[] => {
    const path = join(below, entry.name)
    if (entry.isDirectory()) {
      mkdirSync(join(to, path))
      return [{ kind: FileOpKind.makeFolder, path }, ...linkTree(from, to, path)]
    }
    linkSync(join(from, path), join(to, path))
    return [{ kind: FileOpKind.create, path }]
  })
}
