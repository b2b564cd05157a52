import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { StreamFileSync } from '../../../../core/cluster/nats/stream-file-sync.ts'
import { eventually } from '../../../support/wait.ts'

test('a place in the streams counts only after the files that may have grown were synced', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'warren-streams-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const synced: string[] = []
  let failure: Error | undefined
  const onBroken = vi.fn()
  const files = new StreamFileSync([folder, join(folder, 'missing')], onBroken, async (path) => {
    synced.push(basename(path))
    if (failure !== undefined) throw failure
  })
  const syncFor = async (seen: number[], ...names: string[]): Promise<string[]> => {
    for (const name of names) writeFileSync(join(folder, name), '')
    expect(files.sync(seen)).not.toBe(seen)
    await eventually('the sync ends', () => files.sync(seen) === seen)
    return synced.splice(0).sort()
  }
  expect(await syncFor([5, 0], '1.blk', '2.blk', 'index.db')).toEqual(['1.blk', '2.blk'])
  expect(await syncFor([9, 0], '3.blk')).toEqual(['2.blk', '3.blk'])

  failure = Object.assign(new Error('too many open files'), { code: 'EMFILE' })
  await eventually('it is tried again', () => files.sync([12, 0]) && synced.length > 1)
  expect(files.sync([12, 0])).toEqual([9, 0])

  // Linux reports a failed sync once, and the next one succeeds although the data is lost.
  failure = new Error('the disk has failed')
  await eventually('it is reported', () => files.sync([12, 0]) && onBroken.mock.calls.length > 0)
  failure = undefined
  synced.length = 0
  files.sync([13, 0])
  await readdir(folder).then(() => readdir(folder))
  expect([synced, files.sync([13, 0])]).toEqual([[], [9, 0]])
})
