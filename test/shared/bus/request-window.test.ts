import { expect, test } from 'vitest'
import { batchesMax, RequestWindow } from '../../../shared/bus/request-window.ts'

test('a client waits only for the requests before its own, however many follow', () => {
  const answers: (() => void)[] = []
  const window = new RequestWindow((done) => answers.push(done))
  const admitted: number[] = []
  for (let client = 1; client <= 3 * batchesMax; client++) {
    window.add(100_000)
    window.whenRoom(() => admitted.push(client))
  }
  expect(admitted).toHaveLength(batchesMax - 1)
  answers.shift()?.()
  expect([window.isFull, admitted.at(-1)]).toEqual([true, batchesMax])
  for (const answer of answers) answer()
  expect([window.isFull, admitted.length]).toEqual([false, 3 * batchesMax])
})
