import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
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
