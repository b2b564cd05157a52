// How the key-value store gives the space of deleted rows back.

import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { RowFile } from '../../../../core/cluster/replica/row-file.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { keyValueFolder } from '../../../../core/store/files/layout.ts'
import { tableKey } from '../../../../core/store/metadata/key-value-key.ts'
import { KeyValueStore } from '../../../../core/store/metadata/key-value-store.ts'
import { fileBytesOf } from '../../../../core/store/metadata/lmdb-table.ts'
import { RowBatch } from '../../../../core/store/metadata/row-batch.ts'
import { commit } from './commit.ts'

const rowCount = 500
const keys = Array.from({ length: rowCount }, (_, index) => Buffer.from(String(1000 + index)))
const fail = (error: unknown): never => {
  throw error
}

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-keyed-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

function open(folder: string, rows?: RowFile): KeyValueStore {
  const store = new KeyValueStore(folder, rows)
  onTestFinished(() => store.close())
  return store
}

/** The first byte of each value, or 0 where there is no row. */
function fillsOf(store: KeyValueStore): number[] {
  return store.get({ op: 'keyValueGet', table: 't', keys }).map((value) => Number(value?.[0] ?? 0))
}

/** A store of 50 MB, of which 10 MB are left. That is three steps of a copy. */
function sparseStore(rows?: RowFile) {
  const folder = newFolder()
  const store = open(folder, rows)
  const fills = Array<number>(rowCount).fill(0)
  const write = (fillOf: (index: number) => number | undefined): void => {
    const batch = new RowBatch()
    for (const [index, key] of keys.entries()) {
      const fill = fillOf(index)
      if (fill === 0) batch.remove(tableKey('t', key))
      else if (fill !== undefined) batch.put(tableKey('t', key), Buffer.alloc(100_000, fill))
      fills[index] = fill ?? (fills[index] as number)
    }
    commit(store, () => store.write(batch.take()))
  }
  write(() => 1)
  expect(store.shrink(fail)).toBe(false)
  write((index) => (index % 5 === 0 ? undefined : 0))
  return { folder, store, fills, write, fileBytes: () => fileBytesOf(keyValueFolder(folder)) }
}

test('a table shrinks while it is written, and a crash at any step loses nothing', () => {
  const { folder, store, fills, write, fileBytes } = sparseStore()
  const expectNoLossInCrash = (): void => {
    const crashed = newFolder()
    cpSync(folder, crashed, { recursive: true })
    expect(fillsOf(open(crashed))).toEqual(fills)
    expect(readdirSync(keyValueFolder(crashed)).sort()).toEqual(['data.mdb', 'lock.mdb'])
  }
  let steps = 0
  for (let hasMore = true; hasMore;) {
    hasMore = store.shrink(fail)
    steps++
    // One row is changed, one deleted and one added, both before and behind the place of the copy.
    const changes = { [steps * 5]: 9, [steps * 5 + 50]: 0, [steps * 5 + 1]: 8 }
    write((index) => changes[index % 400])
    expectNoLossInCrash()
  }
  expect(steps).toBeGreaterThan(2)
  expect(fillsOf(store)).toEqual(fills)
  expect(fileBytes()).toBeLessThan(13e6)
})

test('without room for the copy, or if it fails, the table stays as it is', () => {
  const { folder, store, fills, fileBytes } = sparseStore()
  onTestFinished(() => void vi.restoreAllMocks())
  vi.spyOn(nodeDisk, 'freeBytes').mockReturnValueOnce(20e6)
  expect(store.shrink(fail)).toBe(false)
  vi.spyOn(nodeDisk, 'rename').mockImplementationOnce(() => fail(new Error('no rename')))
  const onFailure = vi.fn()
  while (store.shrink(onFailure));
  expect(onFailure.mock.calls).toEqual([[new Error('no rename')]])
  expect(readdirSync(keyValueFolder(folder))).not.toContain('spare-table')
  expect([fillsOf(store), fileBytes() > 50e6]).toEqual([fills, true])
  while (store.shrink(fail));
  expect([fillsOf(store), fileBytes() < 13e6]).toEqual([fills, true])
})

test('in a cluster, the replicated rows and the table of a standby shrink too', () => {
  const [path, standbyFolder] = [join(newFolder(), 'rows'), newFolder()]
  const rows = new RowFile(nodeDisk, path)
  const { store, fills, fileBytes } = sparseStore(rows)
  const standby = open(standbyFolder, new RowFile(nodeDisk, path))
  const sizes = (): number[] => {
    while (standby.preload(fail));
    return [rows.size(), fileBytes(), fileBytesOf(keyValueFolder(standbyFolder))]
  }
  expect(Math.min(...sizes())).toBeGreaterThan(50e6)
  while (store.shrink(fail));
  expect(Math.max(...sizes())).toBeLessThan(13e6)
  expect([fillsOf(store), fillsOf(standby)]).toEqual([fills, fills])
})
