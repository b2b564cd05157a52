import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { Trash, withTrash } from '../../../../core/store/files/trash.ts'
import { eventually } from '../../../support/wait.ts'
import { newFolder, removeFolders } from '../store-bench.ts'

afterAll(removeFolders)

/** Returns what is left of a folder and two files. */
function removeAll(trash: string, warn = vi.fn()): string[] {
  const remover = new Trash(trash, { warn })
  const [folder, disk] = [newFolder(), withTrash(nodeDisk, trash, (path) => remover.remove(path))]
  mkdirSync(`${folder}/streams/1`, { recursive: true })
  for (const name of ['streams/1/a', 'small']) writeFileSync(`${folder}/${name}`, 'x')
  writeFileSync(`${folder}/large`, Buffer.alloc(2 ** 21))
  disk.removeFolder(`${folder}/streams`)
  for (const name of ['small', 'large', 'missing']) disk.remove(`${folder}/${name}`)
  return readdirSync(folder)
}

test('folders and large files lose their names at once, and their space later', async () => {
  const trash = newFolder()
  expect(removeAll(trash)).toEqual([])
  expect(readdirSync(trash)).toHaveLength(2)
  await eventually('the trash is empty', () => readdirSync(trash).length === 0)
})

test('what cannot be moved is removed at once', () => {
  expect(removeAll(`${newFolder()}/missing`)).toEqual([])
})

test('a removal that fails is logged and tried again', async () => {
  const [trash, warn] = [newFolder(), vi.fn()]
  const readdir = vi.spyOn(files, 'readdir').mockRejectedValueOnce(new Error('EMFILE'))
  syncBuiltinESMExports()
  onTestFinished(() => {
    readdir.mockRestore()
    syncBuiltinESMExports()
  })
  removeAll(trash, warn)
  await eventually('the trash is empty', () => readdirSync(trash).length === 0)
  expect(warn.mock.calls).toEqual([[expect.any(String), { reason: 'EMFILE' }]])
})
