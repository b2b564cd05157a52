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
  statSync,
} from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Disk } from '../../store/files/disk.ts'
import { replicaFiles } from '../../store/files/layout.ts'
import type { BlockId } from '../../store/format/feed-record.ts'
import type { ReplicaPosition } from './checkpoint.ts'
import { writeCheckpoint } from './checkpoint.ts'
import type { FileOp } from './file-op.ts'
import { dataBytesMax, decodeOp, encodeOp, FileOpKind, wordsOfOp, writeOps } from './file-op.ts'
import { FileTree, syncIfThere } from './file-tree.ts'
import type { Replica } from './replica.ts'
import type {
  Ask,
  SnapshotFile,
  SnapshotQuestion,
  SnapshotSize,
  TryToKeep,
} from './snapshot-questions.ts'
import { announce, digestOf, sizesOf } from './snapshot-questions.ts'

/** The words of a file op, a question, or as the last part the position of the snapshot. */
export type SnapshotPart = Uint8Array | SnapshotQuestion | ReplicaPosition

export interface SnapshotWatcher {
  /** It may throw in order to refuse the snapshot. */
  onBegin(size: SnapshotSize): Promise<void>
  onBytes(how: 'copied' | 'kept', bytes: number): void
}

/** The connection to the sender. */
export interface SnapshotSource {
  receive(): Promise<SnapshotPart>
  answer(value: unknown): Promise<void>
}

/** A folder has the size 0. */
export type SnapshotEntry = Pick<FileOp, 'kind'> & SnapshotFile

/** Files that change while they are sent. */
export interface SnapshotOrigin {
  /** The files have all up to here. */
  readonly position: ReplicaPosition
  /** Fills a folder, as `linkTree` does. */
  link(to: string): Promise<SnapshotEntry[]>
  /** The last block of which the files may have a part by now. */
  exactAt(): BlockId
}

type SendOp = (op: FileOp) => Promise<void>

const readBytesMax = 16 * dataBytesMax
/** These take some 25 ms. A leader that linked thousands of streams at once would miss its pings. */
const linksPerTurn = 500
const entriesPerBatch = 32
/** The small files of a batch together need no more memory than one read of a large file. */
const smallFileBytes = readBytesMax / entriesPerBatch

/** `folder` is that of `replica`. The links are made in `scratch`. */
export function sendSnapshot(
  folder: string,
  replica: Replica,
  scratch: string,
  send: (part: SnapshotPart) => Promise<void>,
  ask: Ask,
): Promise<void> {
  const origin: SnapshotOrigin = {
    position: replica.position,
    link: (to) => replica.keepingNames(() => linkTree(replicaFiles(folder), to)),
    exactAt: () => {
      const { id, failure } = replica
      // A block that the disk has refused may be in the files in part.
      return failure === undefined ? id : { ...id, number: id.number + 1 }
    },
  }
  return sendFiles(origin, scratch, send, ask)
}

export async function sendFiles(
  { position, link, exactAt }: SnapshotOrigin,
  scratch: string,
  send: (part: SnapshotPart) => Promise<void>,
  ask: Ask,
): Promise<void> {
  const links = mkdtempSync(join(scratch, 'snapshot-'))
  const sendOp: SendOp = (op) => {
    const words = new Int32Array(wordsOfOp(op))
    encodeOp(op, words)
    return send(Buffer.from(words.buffer))
  }
  try {
    const entries = await link(links)
    const tryToKeep = await announce(links, entries, position.id, ask)
    for (let at = 0; at < entries.length; at += entriesPerBatch)
      await sendBatch(links, entries.slice(at, at + entriesPerBatch), sendOp, tryToKeep)
    await send({ ...position, exactAt: exactAt() })
  } finally {
    await rm(links, { recursive: true, force: true })
  }
}

/** Each step waits for a turn of the event loop, which is long on a busy leader. So small files go side by side. */
async function sendBatch(
  folder: string,
  entries: SnapshotEntry[],
  sendOp: SendOp,
  tryToKeep: TryToKeep,
): Promise<void> {
  await Promise.all(entries.map(sendOp))
  const sendData = async ({ path, size }: SnapshotEntry): Promise<void> => {
    let at = 0
    // A busy file may grow between any two reads. The feed brings what is appended.
    const options = { end: size - 1, highWaterMark: readBytesMax }
    for await (const data of createReadStream(join(folder, path), options)) {
      await Promise.all(writeOps(path, at, data).map(sendOp))
      at += data.length
    }
  }
  await Promise.all(entries.filter(({ size }) => size > 0 && size <= smallFileBytes).map(sendData))
  for (const file of entries)
    if (file.size > smallFileBytes && !(await tryToKeep(file))) await sendData(file)
}

/** Replaces the replica in `folder`, but only when the whole snapshot is on disk. Equal files are kept from the replica `known`. */
export async function receiveSnapshot(
  disk: Disk,
  folder: string,
  scratch: string,
  source: SnapshotSource,
  watcher: SnapshotWatcher,
  known: string = folder,
): Promise<ReplicaPosition> {
  const work = mkdtempSync(join(scratch, 'snapshot-'))
  const [copy, old] = [join(work, 'new'), join(work, 'old')]
  const tree = new FileTree(disk, replicaFiles(copy))
  try {
    const position = await receiveFiles(tree, replicaFiles(known), source, watcher)
    await tree.syncInBackground()
    await syncIfThere(writeCheckpoint(disk, copy, { all: position }))
    disk.syncFolder(copy)
    if (existsSync(folder)) disk.rename(folder, old)
    disk.rename(copy, folder)
    disk.syncFolder(dirname(folder))
    return position
  } finally {
    tree.close()
    // If the old replica cannot be put back either, this throws, and nothing is removed.
    if (existsSync(old) && !existsSync(folder)) disk.rename(old, folder)
    await rm(work, { recursive: true, force: true })
  }
}

/** `known` is the folder with the files that the node has already. */
async function receiveFiles(
  tree: FileTree,
  known: string,
  source: SnapshotSource,
  watcher: SnapshotWatcher,
): Promise<ReplicaPosition> {
  const answerTo = async (question: SnapshotQuestion): Promise<unknown> => {
    if (question.ask === 'sizes') return sizesOf(known, question.paths)
    // A file that cannot be read is copied again.
    if (question.ask === 'digest') return digestOf(known, question).catch(() => null)
    if (question.ask === 'begin') await watcher.onBegin(question)
    else {
      tree.linkFrom(known, question.path)
      watcher.onBytes('kept', question.size)
    }
    return null
  }
  for (;;) {
    const part = await source.receive()
    if (part instanceof Uint8Array) {
      const op = decodeOp(new Int32Array(new Uint8Array(part).buffer))
      tree.apply(op)
      watcher.onBytes('copied', op.data.length)
      // Creating the files of thousands of streams in one turn would hold up this node's pings.
      if (op.kind === FileOpKind.makeFolder) await nextTurn()
    } else if ('ask' in part) await source.answer(await answerTo(part))
    else return part
  }
}

/**
 * The entries are also the ops that create the same folders and empty files. What a single node removes meanwhile is
 * left out.
 */
export async function linkTree(
  from: string,
  to: string,
  isWanted: (path: string) => boolean = () => true,
): Promise<SnapshotEntry[]> {
  const entries: SnapshotEntry[] = []
  const linkFolder = async (below: string): Promise<void> => {
    for (const entry of readdirSync(join(from, below), { withFileTypes: true })) {
      const path = join(below, entry.name)
      if (!isWanted(path)) continue
      if ((entries.length + 1) % linksPerTurn === 0) await nextTurn()
      try {
        if (entry.isDirectory()) {
          entries.push({ kind: FileOpKind.makeFolder, path, size: 0, diskBytes: 0 })
          mkdirSync(join(to, path), 0o700)
          await linkFolder(path)
        } else {
          linkSync(join(from, path), join(to, path))
          const { size, blocks } = statSync(join(to, path))
          entries.push({ kind: FileOpKind.create, path, size, diskBytes: 512 * blocks })
        }
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || !existsSync(to)) throw error
      }
    }
  }
  await linkFolder('')
  return entries
}
