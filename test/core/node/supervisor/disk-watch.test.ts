import { expect, test } from 'vitest'
import { loadConfig } from '../../../../core/node/config/load.ts'
import {
  DiskShortage,
  DiskWatch,
  diskLimitBytes,
  diskShortage,
  needsSmallLogs,
} from '../../../../core/node/supervisor/disk-watch.ts'

function limit(...set: readonly string[]): number {
  return diskLimitBytes(loadConfig({ env: {}, set }).config, 1000)
}

test('the limit is 50 MB, or what is set, or a multiple of the memory', () => {
  expect(limit()).toBe(50_000_000)
  expect(limit('disk_free_limit.absolute=2GB')).toBe(2_000_000_000)
  expect(limit('disk_free_limit.relative=1.5')).toBe(1500)
  expect(limit('disk_free_limit.absolute=0')).toBe(0)
})

test('the alarm is raised below the limit or when writes fail, and cleared when neither holds', () => {
  const watch = new DiskWatch(100)
  expect(watch.look({ freeBytes: 100, refused: 0 })).toBeUndefined()
  expect(watch.look({ freeBytes: 99, refused: 0 })).toBe(true)
  expect(watch.look({ freeBytes: 99, refused: 1 })).toBeUndefined()
  expect(watch.look({ freeBytes: 200, refused: 1 })).toBeUndefined()
  expect(watch.look({ freeBytes: 200, refused: 0 })).toBe(false)
  expect(watch.look({ freeBytes: 200, refused: 1 })).toBe(true)
})

test('the low disk of another node raises it too', () => {
  const watch = new DiskWatch(100)
  expect(watch.look({ freeBytes: 200, refused: 0, lowNodes: ['b'] })).toBe(true)
  expect(watch.look({ freeBytes: 200, refused: 0, lowNodes: [] })).toBe(false)
})

test('an unknown free space neither raises nor clears it', () => {
  const watch = new DiskWatch(100)
  expect(watch.look({ freeBytes: undefined, refused: 0 })).toBeUndefined()
  expect(watch.look({ freeBytes: 10, refused: 0 })).toBe(true)
  expect(watch.look({ freeBytes: undefined, refused: 0 })).toBeUndefined()
  expect(watch.look({ freeBytes: 100, refused: 0 })).toBe(false)
})

test('a shortage is severe below two thirds of the limit, and critical below one', () => {
  const { none, severe, critical } = DiskShortage
  const shortages = [200, 199, 100, 99].map((free) => diskShortage(free, 300))
  expect(shortages).toEqual([none, severe, severe, critical])
  expect(diskShortage(0, 0)).toBe(none)
  expect(diskShortage(3e9, 100e9)).toBe(none)
})

test('the logs become small before they can raise the alarm, and stay so until they have room again', () => {
  expect([500e6, 400e6].map((room) => needsSmallLogs(room, 4, false))).toEqual([false, true])
  expect([900e6, 800e6].map((room) => needsSmallLogs(room, 4, true))).toEqual([false, true])
})
