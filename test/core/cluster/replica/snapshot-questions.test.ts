// A snapshot for a node that has older files of its own.

import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { CopyProgress } from '../../../../core/cluster/node/copy-progress.ts'
import { readFrame, writeFrame } from '../../../../core/cluster/node/frames.ts'
import { FileOpKind, writeOps } from '../../../../core/cluster/replica/file-op.ts'
import { FileTree } from '../../../../core/cluster/replica/file-tree.ts'
import { Replica } from '../../../../core/cluster/replica/replica.ts'
import type { SnapshotPart } from '../../../../core/cluster/replica/snapshot.ts'
import { receiveSnapshot, sendSnapshot } from '../../../../core/cluster/replica/snapshot.ts'
import { digestBytes } from '../../../../core/cluster/replica/snapshot-questions.ts'
import { replicaFiles } from '../../../../core/store/files/layout.ts'
import { createLog } from '../../../../shared/log.ts'
import { newFolder, removeFolders } from '../../store/store-bench.ts'
import { blockOf, events, fastDisk } from './support.ts'

afterAll(removeFolders)

type Files = Record<string, Buffer>

const megabytes = (count: number, fill = 'a'): Buffer => Buffer.alloc(count * 1e6, fill)
const fileIn = (folder: string, name: string): string => join(replicaFiles(folder), name)

function folderWith(files: Files, folder = newFolder()): string {
  mkdirSync(replicaFiles(folder), { recursive: true })
  for (const [name, data] of Object.entries(files)) writeFileSync(fileIn(folder, name), data)
  return folder
}

function digestsIn(folder: string): string[] {
  const digest = (name: string) => createHash('sha1').update(readFileSync(fileIn(folder, name)))
  return readdirSync(replicaFiles(folder)).map((name) => `${name} ${digest(name).digest('hex')}`)
}

function twoNodes(leaders: Files, followers: Files, freeBytes?: number) {
  const [from, to, scratch] = [newFolder(), folderWith(followers), newFolder()]
  const leader = new Replica(fastDisk, from, events)
  leader.write(blockOf(1, []))
  folderWith(leaders, from)
  const progress = new CopyProgress(
    createLog(() => {}),
    async () => freeBytes,
  )
  /** Resolves to the receiver's error, if it has one. */
  const copy = async (before: (part: SnapshotPart) => void = () => {}): Promise<string> => {
    const [parts, answers] = [new PassThrough(), new PassThrough()]
    const close = () => [parts.end(), answers.end()]
    const send = async (part: SnapshotPart): Promise<void> => {
      before(part)
      await writeFrame(parts, part)
    }
    const ask = (part: SnapshotPart) => send(part).then(() => readFrame(answers))
    const source = {
      receive: () => readFrame<SnapshotPart>(parts),
      answer: (value: unknown) => writeFrame(answers, value),
    }
    const [received] = await Promise.allSettled([
      receiveSnapshot(fastDisk, to, scratch, source, progress).finally(close),
      sendSnapshot(from, leader, scratch, send, ask).finally(close),
    ])
    expect(readdirSync(scratch)).toEqual([])
    return received.status === 'rejected' ? received.reason.message : 'done'
  }
  return { from, to, leader, progress, copy }
}

test('equal files are kept, and all others are replaced or removed', async () => {
  const [two, three] = [megabytes(2), megabytes(3)]
  const { from, to, progress, copy } = twoNodes(
    { same: three, grown: three, cut: two, changed: two, added: two },
    { same: three, grown: two, cut: three, changed: megabytes(2, 'b'), removed: two },
  )
  const { ino } = statSync(fileIn(to, 'same'))
  expect(await copy()).toBe('done')
  expect(digestsIn(to)).toEqual(digestsIn(from))
  expect(statSync(fileIn(to, 'same'))).toMatchObject({ ino, nlink: 1 })
  expect(progress.amounts).toEqual({ copied: '9 MB', kept: '3 MB' })
  expect(progress.status).toContain('100 % of 12 MB')
})

test.each([digestBytes - 1, digestBytes])(
  'a file that differs only in byte %i is copied',
  async (at) => {
    const file = Buffer.alloc(digestBytes + 1)
    const { to, copy } = twoNodes({ file }, { file: Buffer.from(file).fill(1, at, at + 1) })
    expect(await copy()).toBe('done')
    expect(readFileSync(fileIn(to, 'file')).equals(file)).toBe(true)
  },
)

test.each(['sizes', 'digest', 'keep'])(
  'a file that changes at the question %s becomes exact by the feed',
  async (moment) => {
    const files = { file: megabytes(2) }
    const { from, to, leader, copy } = twoNodes(files, files)
    const cut = { kind: FileOpKind.truncate, path: 'file', position: 1_500_000 }
    const block = blockOf(2, [...writeOps('file', 7, Buffer.from('x')), cut])
    expect(await copy((part) => 'ask' in part && part.ask === moment && leader.write(block))).toBe(
      'done',
    )
    new Replica(fastDisk, to, events).write(block)
    expect(digestsIn(to)).toEqual(digestsIn(from))
  },
)

test('a copy that breaks off leaves the old files as they were', async () => {
  const same = megabytes(2)
  const { to, progress, copy } = twoNodes({ same, other: same }, { same, other: megabytes(2, 'b') })
  const before = digestsIn(to)
  const result = await copy((part) => {
    if ('exactAt' in part) throw new Error('closed')
  })
  expect([result, progress.amounts['kept']]).toEqual(['the connection was closed', '2 MB'])
  expect(digestsIn(to)).toEqual(before)
})

test.each([
  [2e6, 'done', '2 MB'],
  [0, 'has 0 MB free, but at least', '0 MB'],
])('with %i free bytes, only the missing files need room', async (free, result, copied) => {
  const same = megabytes(5)
  const { progress, copy } = twoNodes({ same, added: megabytes(2) }, { same }, free)
  expect(await copy()).toContain(result)
  expect(progress.amounts['copied']).toBe(copied)
})

test('a kept file is synced, and so is its new name', async () => {
  const [old, fresh] = [
    folderWith({ file: Buffer.from('x') }),
    folderWith({ file: Buffer.alloc(0) }),
  ]
  const tree = new FileTree(fastDisk, replicaFiles(fresh))
  tree.linkFrom(replicaFiles(old), 'file')
  const synced: string[] = []
  await tree.syncInBackground(async (path) => void synced.push(path))
  expect(synced.sort()).toEqual([replicaFiles(fresh), fileIn(fresh, 'file')])
})

test('a long copy logs its progress every 10 s', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const lines: string[] = []
  const log = createLog((_, line) => lines.push(line))
  const progress = new CopyProgress(log, async () => undefined)
  await progress.onBegin({ bytes: 25e6, roomBytes: 25e6 })
  for (let second = 0; second < 25; second++) {
    vi.advanceTimersByTime(1000)
    progress.onBytes(second % 2 === 0 ? 'kept' : 'copied', 1e6)
  }
  expect(lines.join().match(/\d+ % of \d+ MB/g)).toEqual(['40 % of 25 MB', '80 % of 25 MB'])
})
