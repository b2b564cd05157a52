import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { StreamFileSync } from '../../../core/feed/stream-file-sync.ts'
import { eventually } from '../../support/wait.ts'

test('a place in the streams counts only after the files that may have grown were synced', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'warren-streams-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const synced: string[] = []
  let isBroken = false
  const files = new StreamFileSync([folder, join(folder, 'missing')], async (path) => {
    synced.push(basename(path))
    if (isBroken) throw new Error('the disk has failed')
  })
  const syncFor = async (seen: number[], ...names: string[]): Promise<string[]> => {
    for (const name of names) writeFileSync(join(folder, name), '')
    expect(files.sync(seen)).not.toBe(seen)
    await eventually('the sync ends', () => files.sync(seen) === seen)
    return synced.splice(0).sort()
  }
  expect(await syncFor([5, 0], '1.blk', '2.blk', 'index.db')).toEqual(['1.blk', '2.blk'])
  expect(await syncFor([9, 0], '3.blk')).toEqual(['2.blk', '3.blk'])

  isBroken = true
  await eventually('it is tried again', () => files.sync([12, 0]) && synced.length > 1)
  expect(files.sync([12, 0])).toEqual([9, 0])
})
