import { expect, test } from 'vitest'
import { StoredOffsets } from '../../../../core/model/stream/stored-offsets.ts'

test('only the lowest offsets of deleted messages give way to a new name', () => {
  const offsets = new StoredOffsets(2000)
  for (let i = 0; i < 2000; i++) offsets.byName.set(`${i}`, i)
  expect([offsets.makeRoom('0', 0), offsets.makeRoom('new', 1000)]).toEqual([true, false])
  expect(offsets.makeRoom('new', 1005)).toBe(true)
  expect(Math.min(...offsets.byName.values())).toBe(5)
})
