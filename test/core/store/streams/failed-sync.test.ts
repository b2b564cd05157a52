import { readFileSync } from 'node:fs'
import { afterEach, expect, test } from 'vitest'
import type { Disk } from '../../../../core/store/files/disk.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { indexPath } from '../../../../core/store/streams/stream-files.ts'
import { StreamWriter } from '../../../../core/store/streams/stream-writer.ts'
import { chunkHeaderBytes } from '../../../../shared/stream/chunk.ts'
import { newFolder, removeFolders } from '../store-bench.ts'

afterEach(removeFolders)

const settings = { bytesMax: undefined, ageMaxMs: undefined, segmentBytesMax: 1e9, filterBytes: 16 }

test('the index of a stream is written again after its sync has failed', () => {
  const folder = newFolder()
  let isFailing = false
  // As Linux does: the pages are dropped, and the error is reported once.
  const sync: Disk['sync'] = (fd) => {
    if (!isFailing) return
    isFailing = false
    nodeDisk.write(fd, Buffer.alloc(nodeDisk.size(fd)), nodeDisk.size(fd), 0)
    throw new Error('input/output error')
  }
  const writer = new StreamWriter({ ...nodeDisk, sync }, folder, settings)
  for (let i = 0; i < 3; i++)
    writer.append(Buffer.alloc(chunkHeaderBytes + 10, 1), chunkHeaderBytes, 10, 1, 1, 0, 0, i)
  writer.sync()
  writer.commit(3)
  const index = readFileSync(indexPath(folder, 0))
  isFailing = true
  expect(() => writer.releaseFiles()).toThrow('input/output')
  writer.prepare()
  writer.releaseFiles()
  expect(readFileSync(indexPath(folder, 0))).toEqual(index)
})
