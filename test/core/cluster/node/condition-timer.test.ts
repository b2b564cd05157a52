import { expect, test } from 'vitest'
import { ConditionTimer } from '../../../../core/cluster/node/condition-timer.ts'

test('the time in which a process was frozen hardly counts', () => {
  const timer = new ConditionTimer(250)
  expect([1000, 1050, 61_050].map((now) => timer.observe(true, now))).toEqual([0, 50, 300])
  expect([false, true].map((holds) => timer.observe(holds, 62_000))).toEqual([0, 0])
})
