import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { lookupWaitMs, serialLookups, sharedLookups } from '../../../shared/system/name-lookups.ts'

const all = { all: true } as const
const found = [{ address: '192.0.2.1', family: 4 }]
const silenceMs = 10_000

/** Names that begin with `dead` fail after a long silence. */
function system() {
  return vi.fn(async (name: string) => {
    const isDead = name.startsWith('dead')
    await new Promise((resolve) => setTimeout(resolve, isDead ? silenceMs : 1))
    if (isDead) throw new Error('no answer')
    return found
  })
}

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test('those who ask for a name at the same time share one lookup, and later ones get a new one', async () => {
  const lookup = system()
  const find = sharedLookups(lookup)
  for (const round of [1, 2]) {
    const answers = Promise.allSettled(['dead', 'dead', 'a', 'a'].map((name) => find(name, all)))
    await vi.runAllTimersAsync()
    expect(await answers).toMatchObject([
      { reason: {} },
      { reason: {} },
      { value: found },
      { value: found },
    ])
    expect(lookup).toHaveBeenCalledTimes(2 * round)
  }
})

test('one name is looked up at a time: first the quick ones, then new ones, then slow ones', async () => {
  const lookup = system()
  const find = serialLookups(lookup)
  const ask = (...names: string[]) => Promise.allSettled(names.map((name) => find(name, all)))
  await Promise.all([ask('dead1', 'dead2', 'quick'), vi.runAllTimersAsync()])
  lookup.mockClear()

  void ask('dead1', 'dead2', 'new', 'quick')
  await vi.advanceTimersByTimeAsync(silenceMs - 1)
  expect(lookup).toHaveBeenCalledOnce()
  await vi.runAllTimersAsync()
  expect(lookup.mock.calls.map(([name]) => name)).toEqual(['dead1', 'quick', 'new', 'dead2'])
})

test('lookups that wait too long fail, so they do not pile up', async () => {
  const lookup = system()
  const find = serialLookups(lookup)
  const answers = Promise.allSettled(Array.from({ length: 100 }, (_, i) => find(`dead${i}`, all)))
  await vi.advanceTimersByTimeAsync(lookupWaitMs + silenceMs)
  expect((await answers).at(-1)).toMatchObject({ reason: { code: 'EAI_AGAIN' } })
  const later = find('a', all)
  await vi.advanceTimersByTimeAsync(1)
  expect(await later).toEqual(found)
})
