// Nothing confirmed is lost, whatever ends the broker. A seed repeats the choices of a run, though not its timing.

import { describe, expect, test } from 'vitest'
import { firstSeed, isNightly } from '../support/nightly.ts'
import { brokenBuild } from './broken-build.ts'
import type { CrashOptions } from './crash-run.ts'
import { runCrashes } from './crash-run.ts'

const rounds = isNightly ? 100 : 2
/** A round takes some seconds, but has taken 20 beside other tests on a slow machine. */
const roundMs = 90_000
/** The short form has one shard with large messages only. */
const oneShard: [string, Partial<CrashOptions>][] = [
  ['one shard on a thread of its own', { settings: ['shards=1', 'shard_thread=own'] }],
]

function options(rest: Partial<CrashOptions>): CrashOptions {
  const onRound = (text: string): void => {
    if (isNightly) console.log(text)
  }
  return {
    rounds,
    seed: firstSeed,
    endings: ['power', 'kill', 'stop', 'power', 'kill'],
    onRound,
    ...rest,
  }
}

// The test that uses this build runs only at night, and a change of the code should not wait that long to hear that it no longer fits.
test('a confirm before the sync can be put into the build', () => {
  expect(() => brokenBuild().remove()).not.toThrow()
})

describe(`seed ${firstSeed}`, () => {
  test.each<[string, Partial<CrashOptions>]>([
    ...(isNightly ? oneShard : []),
    ['two shards', { settings: ['shards=2', 'shard_thread=shared'] }],
    // Log files fill and are retired, messages move to segments and come back from there.
    [
      'one shard, large messages, small memory',
      {
        settings: ['shards=1', 'shard_thread=shared', 'queue_memory_budget=256KiB'],
        bodyBytes: 20_000,
        loadMs: 1500,
      },
    ],
  ])(
    'every confirmed message is there after each crash, in order, and nothing settled is: %s',
    async (_, profile) => {
      const { problems, owed, sent, tornWrites } = await runCrashes(options(profile))
      expect(problems).toEqual([])
      expect(sent).toBeGreaterThan(rounds)
      expect(owed).toBeGreaterThan(0)
      if (isNightly) console.log(`${sent} sent, ${owed} owed, ${tornWrites} writes torn`)
    },
    rounds * roundMs,
  )

  // The harness itself must be able to fail: a build whose log tells the shard before the sync.
  test.runIf(isNightly)(
    'a broker that confirms before the sync is caught',
    async () => {
      const { main, remove } = brokenBuild()
      try {
        const { problems } = await runCrashes(options({ rounds: 10, endings: ['power'], main }))
        expect(problems.join('\n')).toMatch(/was confirmed and is lost/)
      } finally {
        remove()
      }
    },
    10 * roundMs,
  )

  test(
    'a disk whose syncs do nothing is caught',
    async () => {
      const { problems } = await runCrashes(
        options({ rounds: 10, endings: ['power'], lyingDisk: true }),
      )
      expect(problems.join('\n')).toMatch(/was confirmed and is lost|was settled and came back/)
    },
    10 * roundMs,
  )
})
