import { expect, test } from 'vitest'
import { CounterChanges, CounterCopy } from '../../../shared/statistics/counter-copy.ts'
import {
  CounterReader,
  CounterTable,
  createCounters,
} from '../../../shared/statistics/counter-table.ts'

/** The columns are the id, a gauge, a time, a counter and a maximum. */
const layout = { width: 5, counters: 3, times: [2], maxima: [4] }

function original() {
  const memory = createCounters(layout, 4)
  const table = new CounterTable(memory)
  const add = (id: number, ...values: number[]): number => {
    const row = table.open(id)
    table.values.set(values, row + 1)
    return row
  }
  return { table, add, changes: new CounterChanges(memory) }
}

function copy() {
  const memory = createCounters(layout, 4)
  const reader = new CounterReader(memory)
  const rows = () =>
    [...reader.allRows().values()].map((row) => [...reader.values.subarray(row, row + 5)])
  return { table: new CounterCopy(memory), rows, total: () => reader.columnSums()[3] }
}

test('only rows that have changed are sent, and times are those of the clock beside the copy', () => {
  const [from, to] = [original(), copy()]
  from.add(7, 1, 0, 10, 3)
  const row = from.add(8, 2, 500, 20, 4)
  to.table.apply(from.changes.take(), 100)
  from.table.values[row + 3] = 25
  const second = from.changes.take()
  to.table.apply(second, 100)
  expect(second.rows.length).toBe(layout.width * 8)
  expect(to.rows()).toEqual([
    [7, 1, 0, 10, 3],
    [8, 2, 600, 25, 4],
  ])
})

test('a row that another id has taken is closed, and still counts in the sums', () => {
  const [from, to] = [original(), copy()]
  const row = from.add(7, 1, 0, 10, 0)
  to.table.apply(from.changes.take(), 0)
  from.table.close(row)
  from.add(8, 0, 0, 1, 0)
  to.table.apply(from.changes.take(), 0)
  expect([to.rows(), to.total()]).toEqual([[[8, 0, 0, 1, 0]], 11])
})

test('counters go on under a new leader, and count nothing twice for a new link to the same one', () => {
  const [first, next, to] = [original(), original(), copy()]
  first.add(7, 5, 0, 10, 9)
  first.add(8, 5, 0, 10, 9)
  to.table.apply(first.changes.take(), 0)
  next.add(8, 4, 0, 2, 3)
  const all = next.changes.take()
  to.table.onRestart()
  for (let link = 0; link < 2; link++) to.table.apply(all, 0)
  expect([to.rows(), to.total()]).toEqual([[[8, 4, 0, 12, 9]], 22])
})
