import { spawnSync } from 'node:child_process'
import { expect, onTestFinished, test, vi } from 'vitest'
import { limitHeapGrowth } from '../../../shared/system/garbage.ts'

test('the growth of the heap is limited once it is large, by a flag that this Node.js has', () => {
  const v8 = process.getBuiltinModule('node:v8')
  const statistics = { ...v8.getHeapStatistics(), used_heap_size: 20e6 }
  vi.spyOn(v8, 'getHeapStatistics').mockReturnValue(statistics)
  const setFlags = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue()
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
  limitHeapGrowth()
  vi.advanceTimersByTime(5000)
  expect(setFlags).not.toHaveBeenCalled()
  statistics.used_heap_size = 100e6
  vi.advanceTimersByTime(5000)
  expect(setFlags).toHaveBeenCalledOnce()
  expect(spawnSync(process.execPath, [...setFlags.mock.calls.flat(), '--eval', '0']).status).toBe(0)
})
