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
import { rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Disk } from '../store/files/disk.ts'
import { replicaFiles } from '../store/files/layout.ts'
import type { ReplicaPosition } from './checkpoint.ts'
import { writeCheckpoint } from './checkpoint.ts'
import type { FileOp } from './file-op.ts'
import { dataBytesMax, decodeOp, encodeOp, FileOpKind, wordsOfOp, writeOps } from './file-op.ts'
import { FileTree, syncIfThere } from './file-tree.ts'
import type { Replica } from './replica.ts'

/** The words of a file op, or as the last part the position of the snapshot. */
export type SnapshotPart = Uint8Array | ReplicaPosition

type SendOp = (op: FileOp) => Promise<void>

const readBytesMax = 16 * dataBytesMax
/** These take some 25 ms. A leader that linked thousands of streams at once would miss its pings. */
const linksPerTurn = 500
const entriesPerBatch = 32
/** The small files of a batch together need no more memory than one read of a large file. */
const smallFileBytes = readBytesMax / entriesPerBatch

/** `folder` is that of `replica`. The links are made in `scratch`. */
export async function sendSnapshot(
  folder: string,
  replica: Replica,
  scratch: string,
  send: (part: SnapshotPart) => Promise<void>,
): Promise<void> {
  const { position } = replica
  const links = mkdtempSync(join(scratch, 'snapshot-'))
  const sendOp: SendOp = (op) => {
    const words = new Int32Array(wordsOfOp(op))
    encodeOp(op, words)
    return send(Buffer.from(words.buffer))
  }
  try {
    const entries = await replica.keepingNames(() => linkTree(replicaFiles(folder), links))
    for (let at = 0; at < entries.length; at += entriesPerBatch)
      await sendBatch(links, entries.slice(at, at + entriesPerBatch), sendOp)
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

/** Each step waits for a turn of the event loop, which is long on a busy leader. So small files go side by side. */
async function sendBatch(folder: string, entries: FileOp[], sendOp: SendOp): Promise<void> {
  await Promise.all(entries.map(sendOp))
  const files = await Promise.all(
    entries
      .filter(({ kind }) => kind === FileOpKind.create)
      .map(async ({ path }) => ({ path, size: (await stat(join(folder, path))).size })),
  )
  const sendData = async ({ path, size }: { path: string; size: number }): Promise<void> => {
    let at = 0
    // A busy file may grow between any two reads. The feed brings what is appended.
    const options = { end: size - 1, highWaterMark: readBytesMax }
    for await (const data of createReadStream(join(folder, path), options)) {
      await Promise.all(writeOps(path, at, data).map(sendOp))
      at += data.length
    }
  }
  await Promise.all(files.filter(({ size }) => size > 0 && size <= smallFileBytes).map(sendData))
  for (const file of files) if (file.size > smallFileBytes) await sendData(file)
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
      const op = decodeOp(new Int32Array(new Uint8Array(part).buffer))
      tree.apply(op)
      // Creating the files of thousands of streams in one turn would hold up this node's pings.
      if (op.kind === FileOpKind.makeFolder) await nextTurn()
      part = await receive()
    }
    await tree.syncInBackground()
    await syncIfThere(writeCheckpoint(disk, copy, { all: part }))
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
async function linkTree(from: string, to: string): Promise<FileOp[]> {
  const ops: FileOp[] = []
  const linkFolder = async (below: string): Promise<void> => {
    for (const entry of readdirSync(join(from, below), { withFileTypes: true })) {
      const path = join(below, entry.name)
      const kind = entry.isDirectory() ? FileOpKind.makeFolder : FileOpKind.create
      if (ops.push({ kind, path }) % linksPerTurn === 0) await nextTurn()
      if (entry.isDirectory()) {
        mkdirSync(join(to, path))
        await linkFolder(path)
      } else linkSync(join(from, path), join(to, path))
    }
  }
  await linkFolder('')
  return ops
}
