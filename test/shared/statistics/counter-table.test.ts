import { expect, test, vi } from 'vitest'
import {
  CounterReader,
  CounterTable,
  createCounters,
} from '../../../shared/statistics/counter-table.ts'

const layout = { width: 4, counters: 2 }

test('a reader finds rows by their ids, also when these change', () => {
  const memory = createCounters(layout, 10)
  const table = new CounterTable(memory)
  const reader = new CounterReader(memory)
  expect(reader.rowOf(7)).toBeUndefined()
  const row = table.open(7)
  table.values[row + 1] = 5
  expect(reader.rowOf(7)).toBe(row)
  table.close(row)
  expect(reader.rowOf(7)).toBeUndefined()
  expect(table.open(8)).toBe(row)
  expect(reader.rowOf(8)).toBe(row)
  expect(reader.values[row + 1]).toBe(0)
})

test('what closed rows have counted stays in the sums, and their gauges do not', () => {
  const memory = createCounters(layout, 10)
  const table = new CounterTable(memory)
  const reader = new CounterReader(memory)
  for (const id of [1, 2]) {
    const row = table.open(id)
    table.values[row + 1] = 10
    table.values[row + 2] = 100
    if (id === 1) table.close(row)
  }
  expect(reader.columnSums()).toEqual([0, 10, 200, 0])
})

test('more rows than there are change no others', () => {
  const memory = createCounters(layout, 2)
  const table = new CounterTable(memory)
  const reader = new CounterReader(memory)
  const rows = [1, 2, 3, 4].map((id) => table.open(id))
  for (const row of rows) table.values[row + 2] = 1
  expect([1, 2, 3, 4].map((id) => reader.rowOf(id) !== undefined)).toEqual([
    true,
    true,
    false,
    false,
  ])
  for (const row of rows) table.close(row)
  expect(reader.columnSums()[2]).toBe(2)
  expect(reader.end()).toBe(4 * layout.width)
})

test('an id without a row costs no search, until a row is opened', () => {
  const memory = createCounters(layout, 10)
  const table = new CounterTable(memory)
  const reader = new CounterReader(memory)
  table.open(1)
  const searches = vi.spyOn(reader, 'end')
  for (const id of [7, 8, 9]) expect(reader.rowOf(id)).toBeUndefined()
  expect(searches).toHaveBeenCalledTimes(1)
  const row = table.open(8)
  expect(reader.rowOf(8)).toBe(row)
})
