import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  ForwardQueue,
  forwardsAtOnce,
  turnMsMax,
} from '../../../../core/cluster/node/forward-queue.ts'
import { descriptorBudget } from '../../../../shared/system/descriptor-budget.ts'

const { waitingForwardsMax } = descriptorBudget(readFileSync)

test('a flood from one address neither delays nor displaces the client of another', async () => {
  const queue = new ForwardQueue()
  for (let round = 0; round < 2; round++) {
    const begun: string[] = []
    const addresses = [...new Array(forwardsAtOnce + waitingForwardsMax).fill('flood'), 'probe']
    const runs = addresses.map((address) =>
      queue.run(address, async () => void begun.push(address)),
    )
    expect(begun).toHaveLength(forwardsAtOnce)
    const outcomes = await Promise.allSettled(runs)
    expect(begun.indexOf('probe')).toBe(forwardsAtOnce + 1)
    expect(outcomes.filter(({ status }) => status === 'rejected')).toHaveLength(1)
    await expect.poll(() => queue['running']).toBe(0)
  }
})

test('clients that wait for a leader hold up the next ones only for a moment', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const queue = new ForwardQueue()
  const forward = vi.fn(() => new Promise<void>(() => {}))
  for (let i = 0; i < 3 * forwardsAtOnce; i++) void queue.run('a', forward)
  await vi.advanceTimersByTimeAsync(1.5 * turnMsMax)
  expect(forward).toHaveBeenCalledTimes(2 * forwardsAtOnce)
})
