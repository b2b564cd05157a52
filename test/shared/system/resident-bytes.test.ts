import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { residentBytes } from '../../../shared/system/resident-bytes.ts'

test('the last size of the process holds while no file descriptor is left', () => {
  const before = residentBytes(readFileSync)
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => {
    throw Object.assign(new Error('too many'), { code: 'EMFILE' })
  })
  onTestFinished(() => rss.mockRestore())
  expect(residentBytes(readFileSync)).toBe(before)
})
