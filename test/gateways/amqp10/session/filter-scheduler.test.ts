import { expect, test } from 'vitest'
import type { Backlog } from '../../../../gateways/amqp10/session/filter-scheduler.ts'
import { budgetMs, FilterScheduler } from '../../../../gateways/amqp10/session/filter-scheduler.ts'

test('work beyond the budget waits, and links take turns with it', () => {
  const steps: (() => void)[] = []
  const scheduler = new FilterScheduler({ afterWrites: (step) => void steps.push(step) })
  const done: string[] = []
  const submit = (backlog: Backlog, name: string, ms: number): void => {
    const work = (): void => {
      done.push(name)
      scheduler.charge(ms)
    }
    if (scheduler.admits()) work()
    else scheduler.defer(backlog, work)
  }
  const [slow, quick, detached]: [Backlog, Backlog, Backlog] = [[], [], []]
  for (const name of 'abcd') submit(slow, name, budgetMs)
  submit(detached, 'never', 0)
  for (const name of 'xy') submit(quick, name, budgetMs / 10)
  detached.length = 0
  const rounds: string[] = []
  while (steps.length > 0) {
    rounds.push(done.splice(0).join(''))
    steps.shift()?.()
  }
  expect(rounds).toEqual(['a', 'b', 'xyc', 'd'])
  expect(scheduler.admits()).toBe(true)
})
