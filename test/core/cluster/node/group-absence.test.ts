// When the nodes go on without a group, and that its leader has stepped down by then.

import { expect, test, vi } from 'vitest'
import type { GroupAbsenceParts } from '../../../../core/cluster/node/group-absence.ts'
import { GroupAbsence } from '../../../../core/cluster/node/group-absence.ts'
import { createLog } from '../../../../shared/log.ts'

const timeoutMs = 1000
const names = ['a', 'b', 'c', 'd', 'e']

/** The node hears a majority and a registry, but no leader of the group and too few of its holders. */
function create(number = 1, holders = names.slice(0, 3)) {
  const seen = {
    hasMajority: true,
    hasHolders: false,
    hasRegistry: true,
    hasClaimant: false,
    isLedElsewhere: false,
  }
  const stepDown = vi.fn()
  const absence = new GroupAbsence({
    number,
    log: createLog(() => {}),
    plan: {
      timeoutMs,
      members: { nodes: names.map((name) => ({ name })), holders: [holders, holders] },
    },
    registry: { claimant: () => seen.hasRegistry },
    group: {
      held: { leadership: { stepDown } },
      claimant: () => seen.hasClaimant,
      unheardLeader: () => seen.isLedElsewhere,
      membership: {
        hasMajority: () => seen.hasMajority,
        hasHolderMajority: () => seen.hasHolders,
        longestTimeoutMs: () => timeoutMs,
      },
    },
  } as unknown as GroupAbsenceParts)
  let now = performance.now()
  const isAbsentAfter = (ms: number, stepMs = 50): boolean => {
    for (const end = now + ms - 1; now < end;) {
      now += stepMs
      absence.update(now)
    }
    return absence.isAbsent
  }
  return { seen, stepDown, isAbsentAfter }
}

test('a group without enough holders is absent after three timeouts, until a node claims it', () => {
  const { seen, isAbsentAfter } = create()
  expect(isAbsentAfter(3 * timeoutMs)).toBe(false)
  expect(isAbsentAfter(200)).toBe(true)
  seen.hasRegistry = false
  seen.hasHolders = true
  expect(isAbsentAfter(50)).toBe(true)
  seen.hasClaimant = true
  expect(isAbsentAfter(50)).toBe(false)
})

test('holders that are up get 30 s to choose a leader', () => {
  const { seen, isAbsentAfter } = create()
  seen.hasHolders = true
  expect(isAbsentAfter(29_000)).toBe(false)
  expect(isAbsentAfter(2000)).toBe(true)
})

test.each([{ isLedElsewhere: true }, { hasMajority: false }, { hasRegistry: false }])(
  'no group is absent with %j',
  (change) => {
    const { seen, isAbsentAfter } = create()
    Object.assign(seen, change)
    expect(isAbsentAfter(60_000)).toBe(false)
  },
)

test('neither the group of the registry is ever absent, nor one that all nodes hold', () => {
  expect(create(0).isAbsentAfter(60_000)).toBe(false)
  expect(create(1, names).isAbsentAfter(60_000)).toBe(false)
})

test('a leader that was frozen for as long steps down, even if it hears the others at once', () => {
  const { seen, stepDown, isAbsentAfter } = create()
  seen.hasClaimant = true
  isAbsentAfter(10 * timeoutMs, timeoutMs)
  expect(stepDown).not.toHaveBeenCalled()
  isAbsentAfter(3 * timeoutMs, 3 * timeoutMs)
  expect(stepDown).toHaveBeenCalled()
})
