// When the HTTP thread gives way, on a clock that the test moves. The attack `logins` sees the real priority.

import { expect, test } from 'vitest'
import { FloodPriority } from '../../../gateways/host/flood-priority.ts'

/** Answers so many requests in each second, and returns when the priority was changed. */
function changesFor(
  status: number,
  perSecond: readonly number[],
): [low: boolean, second: number][] {
  const changes: [boolean, number][] = []
  const timers: (() => void)[] = []
  let now = 0
  const callAt = (_: number, call: () => void): number => timers.push(call)
  const priority = new FloodPriority({ now: () => now, wall: () => 0, callAt }, (isLow) =>
    changes.push([isLow, Math.floor(now / 1000)]),
  )
  for (const count of perSecond) {
    for (let ms = 0; ms < 1000; ms += 10, now += 10) {
      for (let i = 0; i < count / 100; i++) priority.onAnswer(status)
      for (const call of timers.splice(0)) call()
    }
  }
  return changes
}

test.each([401, 429])(
  'the priority is low from a flood of %i until it has been calm for a while',
  (status) => {
    expect(changesFor(status, [100, 5000, 0, 5000, 100, 100, 100, 5000])).toEqual([
      [true, 1],
      [false, 5],
      [true, 7],
    ])
  },
)

test('neither busy users nor some clients with an old password change it', () => {
  expect(changesFor(200, [5000, 5000])).toEqual([])
  expect(changesFor(401, [100, 100, 100, 100, 100])).toEqual([])
})
