import { crc32 } from 'node:zlib'
import * as fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  bytesBeforeLibrary,
  checksumBy,
  loadLibrary,
} from '../../../../core/store/format/checksum.ts'

const almostEnough = Buffer.alloc(bytesBeforeLibrary - 1, 'abc')

test('the library gives the checksums of Node.js, also for a range of shared memory', async () => {
  const library = loadLibrary()
  const memory = Buffer.from(new SharedArrayBuffer(70_000))
  for (let i = 0; i < memory.length; i++) memory[i] = Math.imul(i, 2654435761) >>> 24
  const offsets = fc.nat(memory.length)
  await fc.assert(
    fc.property(offsets, offsets, fc.nat(2 ** 32 - 1), (from, size, salt) => {
      const bytes = memory.subarray(from, from + size)
      expect(library(bytes, salt)).toBe(crc32(bytes, salt))
    }),
  )
})

test('the library is loaded once, when enough bytes have come', () => {
  const load = vi.fn(() => () => 7)
  const checksum = checksumBy(load)
  expect(checksum(almostEnough)).toBe(crc32(almostEnough))
  expect(load).not.toHaveBeenCalled()
  expect([checksum(Buffer.from('a')), checksum(Buffer.from('b'))]).toEqual([7, 7])
  expect(load).toHaveBeenCalledOnce()
})

test('Node.js goes on computing them if the library cannot be loaded, with one warning', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const load = vi.fn(() => {
    throw new Error('no binary')
  })
  const checksum = checksumBy(load)
  for (let i = 0; i < 3; i++) expect(checksum(almostEnough, 5)).toBe(crc32(almostEnough, 5))
  expect(load).toHaveBeenCalledOnce()
  expect(warn.mock.calls).toEqual([[expect.stringContaining('no binary')]])
})
