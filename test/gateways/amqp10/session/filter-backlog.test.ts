import { expect, test } from 'vitest'
import { budgetMs, FilterBacklog } from '../../../../gateways/amqp10/session/filter-backlog.ts'
import type { GatewayPort } from '../../../../shared/bus/gateway-port.ts'

test('work beyond the budget of a thread waits, and links take turns with it', () => {
  const steps: ((isShort: boolean) => void)[] = []
  const port = {} as GatewayPort
  const newBacklog = () => new FilterBacklog({ port, deferReplay: (step) => void steps.push(step) })
  const done: string[] = []
  const submit = (backlog: FilterBacklog, name: string, ms: number): void => {
    const work = (): void => {
      done.push(name)
      backlog.charge(ms)
    }
    if (backlog.admits()) work()
    else backlog.defer(work)
  }
  const [slow, quick, detached] = [newBacklog(), newBacklog(), newBacklog()]
  for (const name of 'abcd') submit(slow, name, budgetMs)
  submit(detached, '!', 0)
  for (const name of 'xy') submit(quick, name, budgetMs / 10)
  detached.finish()
  const rounds = [done.splice(0).join('')]
  while (steps.length > 0) {
    steps.shift()?.(false)
    rounds.push(done.splice(0).join(''))
    // A step of another link does not let new work overtake what waits.
    if (rounds.at(-1) === 'xy') submit(slow, 'e', 0)
  }
  expect(rounds).toEqual(['a!', 'b', '', 'xy', 'c', 'd', 'e'])
  expect(slow.admits()).toBe(true)
})
