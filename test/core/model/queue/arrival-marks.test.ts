import { expect, test } from 'vitest'
import { ArrivalMarks } from '../../../../core/model/queue/arrival-marks.ts'

test('the times of a long backlog are known within a thirtieth of its age', () => {
  const marks = new ArrivalMarks()
  const start = 1_000_000
  const timeOf = (position: number): number => start + position * 7
  const end = 100_000
  for (let position = 10; position < end; position++) marks.note(position, timeOf(position))
  const age = timeOf(end) - timeOf(10)
  for (let position = 10; position < end; position += 997) {
    const error = timeOf(position) - marks.at(position)
    expect(error).toBeGreaterThanOrEqual(0)
    expect(error).toBeLessThan(age / 30)
  }
  marks.forgetBefore(50_000)
  expect(timeOf(50_000) - marks.at(50_000)).toBeLessThan(age / 30)
  expect(marks.at(9)).toBe(0)
})

test('messages from before a restart have no time, and those behind them have', () => {
  const marks = new ArrivalMarks()
  for (let position = 0; position < 100; position++) marks.note(position, 0)
  for (let position = 100; position < 1000; position++) marks.note(position, 1e9 + position * 10)
  expect(marks.at(0)).toBe(0)
  expect(marks.at(99)).toBe(0)
  expect(marks.at(999)).toBeGreaterThan(1e9 + 9500)
  expect(marks.at(100)).toBeLessThanOrEqual(1e9 + 1000)
})
