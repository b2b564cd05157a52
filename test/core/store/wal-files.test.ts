import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nodeDisk } from '../../../core/store/files/disk.ts'
import { shardFolder, walFolder } from '../../../core/store/files/layout.ts'
import { BlockBuilder } from '../../../core/store/format/block-builder.ts'
import { WalFiles } from '../../../core/store/wal/wal-files.ts'

test.each([true, false])(
  'only a replicated log (%s) leaves a spare file until it is busy',
  (isReplicated) => {
    const directory = mkdtempSync(join(tmpdir(), 'warren-spare-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const folder = walFolder(shardFolder(directory, 0))
    const spare = join(folder, 'spare')
    mkdirSync(folder, { recursive: true })
    writeFileSync(spare, '')
    const start = { file: 1, sequence: 1, first: 1, generation: 1, oldFiles: [], spares: [spare] }
    const wal = new WalFiles(nodeDisk, folder, 1, { ...start, isReplicated })
    const writeGeneration = (): void => {
      const block = new BlockBuilder(1, 256 * 1024)
      block.at += block.room()
      for (let i = 0; i < 5; i++) wal.append(block)
      wal.sync()
      wal.roll(wal.generation + 1)
    }
    writeGeneration()
    expect(existsSync(spare)).toBe(isReplicated)
    writeGeneration()
    expect(existsSync(spare)).toBe(false)
  },
)

test('when space is short, a log gives back its spare files and the unused end of a recycled one', () => {
  const directory = mkdtempSync(join(tmpdir(), 'warren-spare-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const folder = walFolder(shardFolder(directory, 0))
  mkdirSync(folder, { recursive: true })
  const spares = ['spare-a', 'spare-b'].map((name) => join(folder, name))
  for (const spare of spares) writeFileSync(spare, Buffer.alloc(12 * 2 ** 20))
  let isShort = false
  const start = { file: 1, sequence: 1, first: 1, generation: 1, oldFiles: [], spares }
  const wal = new WalFiles(nodeDisk, folder, 1, { ...start, staysSmall: () => isShort })
  const mebibytesAfter = (blocks: number): number[] => {
    const block = new BlockBuilder(1, 2 ** 20)
    block.at += block.room()
    for (let i = 0; i < blocks; i++) wal.append(block)
    wal.sync()
    wal.shrink()
    wal.prepare()
    return readdirSync(folder).map((name) => statSync(join(folder, name)).size / 2 ** 20)
  }
  expect(mebibytesAfter(2)).toEqual([12, 12])
  isShort = true
  expect(mebibytesAfter(0)).toEqual([4])
  expect(mebibytesAfter(3)).toEqual([8])
})
