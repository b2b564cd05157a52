import { expect, test } from 'vitest'
import {
  immediateCostMax,
  ReaderScheduler,
  shortStepCost,
  stepCost,
  unflushedMax,
} from '../../../../gateways/stream/session/reader-scheduler.ts'

function setUp() {
  const steps: ((isShort: boolean) => void)[] = []
  const scheduler = new ReaderScheduler({ deferReplay: (step) => void steps.push(step) })
  const read = (chunks: number, cost: number, isSent = true) => {
    const reader = {
      done: 0,
      sendChunks(): void {
        for (; reader.done < chunks; reader.done++) {
          if (!scheduler.admits(cost)) return scheduler.wait(reader)
          if (isSent) scheduler.onWritten(cost)
          else scheduler.charge(cost)
        }
      },
    }
    reader.sendChunks()
    return reader
  }
  return { scheduler, steps, read, step: (isShort = true) => steps.shift()?.(isShort) }
}

test('a reader that gets little at a time never waits', () => {
  const { scheduler, steps, read } = setUp()
  for (let i = 0; i < 100; i++) {
    expect(read(2, immediateCostMax / 2).done).toBe(2)
    scheduler.onFlushed()
  }
  expect(steps).toEqual([])
})

test('the readers of a connection share one budget, also for chunks that they pass over', () => {
  const { steps, read, step } = setUp()
  const readers = Array.from({ length: 250 }, () => read(1000, 4096, false))
  const spent = () => readers.reduce((sum, { done }) => sum + done * 4096, 0)
  expect([spent(), steps.length]).toEqual([immediateCostMax, 1])
  step(true)
  step(false)
  expect([spent(), steps.length]).toEqual([immediateCostMax + shortStepCost + stepCost, 1])
})

test('readers take turns, even with chunks that exceed a step', () => {
  const { scheduler, read, step } = setUp()
  const [first, gone, last] = [read(9, 200_000), read(9, 200_000), read(9, 200_000)]
  scheduler.forget(gone)
  for (let i = 0; i < 3; i++) step()
  expect([first.done, gone.done, last.done]).toEqual([2, 0, 1])
})

test('a full socket gets no steps until it has taken what was written', () => {
  const { scheduler, steps, read, step } = setUp()
  const large = read(1, unflushedMax)
  step()
  const small = read(1, 1)
  expect([large.done, small.done, steps.length]).toEqual([1, 0, 0])
  scheduler.onFlushed()
  step()
  expect([small.done, steps.length]).toEqual([1, 0])
})
