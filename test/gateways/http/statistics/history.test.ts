import { expect, test } from 'vitest'
import { History, seriesOf } from '../../../../gateways/http/statistics/history.ts'

const start = 1_700_000_000_000

/** A history whose only counter goes up by one a second, looked at for so long. */
function countedFor(seconds: number): History {
  let now = start
  const source = { value: () => (now - start) / 1000, rate: () => 1 }
  const history = new History(1, () => source, start)
  for (let i = 0; i < seconds; i++) {
    now += 1000
    history.look(now)
  }
  return history
}

test('tells of the last minute by the second', () => {
  const samples = countedFor(100).samples([0], { age: 5, step: 1 }, start + 100_000)
  expect(samples.map(({ sample }) => sample)).toEqual([100, 99, 98, 97, 96, 95])
  expect(samples[0]?.timestamp).toBe(start + 100_000)
  expect(seriesOf(samples)).toMatchObject({ avg: 97.5, avg_rate: 1 })
})

test('tells of the last day more coarsely, and never of what was before it', () => {
  const day = 24 * 3600
  const history = countedFor(day + 3600)
  const now = start + (day + 3600) * 1000
  const hours = history.samples([0], { age: 2 * day, step: 3600 }, now)
  expect(hours.length).toBeGreaterThanOrEqual(24)
  expect(hours.length).toBeLessThanOrEqual(25)
  for (const { sample, timestamp } of hours) {
    // The nearest sample before that time is at most ten minutes old.
    const wanted = (timestamp - start) / 1000
    expect(wanted - sample).toBeGreaterThanOrEqual(0)
    expect(wanted - sample).toBeLessThanOrEqual(600)
  }
})

test('tells of nothing before it began', () => {
  const samples = countedFor(3).samples([0], { age: 60, step: 1 }, start + 3000)
  expect(samples.map(({ sample }) => sample)).toEqual([3, 2, 1, 0])
})

test('has one sample while it is younger than a step', () => {
  const samples = countedFor(3).samples([0], { age: 7200, step: 3600 }, start + 3000)
  expect(samples.map(({ sample }) => sample)).toEqual([3])
})
