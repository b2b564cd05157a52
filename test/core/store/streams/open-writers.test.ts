import { expect, test } from 'vitest'
import type { WriterLimits } from '../../../../core/store/streams/open-writers.ts'
import {
  OpenWriters,
  shortageMs,
  unlimitedWriters,
} from '../../../../core/store/streams/open-writers.ts'

/** Its `write` returns the groups, and behind a minus the streams that were closed. */
function writersWith(limits: Partial<WriterLimits>) {
  const steps: string[] = []
  const streams = [...'abcdef'].map((name) => ({
    name,
    writer: { releaseFiles: () => void steps.push(`-${name}`) },
  }))
  const writers = new OpenWriters({ ...unlimitedWriters, ...limits })
  const write = (names: string, now = 0): string => {
    const dirty = streams.filter(({ name }) => names.includes(name))
    writers.inGroups(dirty, now, (group) => steps.push(group.map(({ name }) => name).join('')))
    return steps.splice(0).join(' ')
  }
  return { writers, write }
}

test('closes the oldest streams that a group does not need, and more of them during a shortage', () => {
  const { writers, write } = writersWith({ openMax: () => 4 })
  expect([write('abcd'), write('ae')]).toEqual(['abcd', '-b ae'])
  expect(write('abcdef')).toBe('-e abcd -a -c ef')
  writers.onOutOfDescriptors(0)
  expect(write('abc')).toBe('-d -e -f ab -b c')
  expect(write('abcd', shortageMs)).toBe('abcd')
})

test('opens streams in steps, and gives back the step that has made descriptors scarce', () => {
  let asked = 0
  const { write } = writersWith({ stepMax: () => 2, areDescriptorsScarce: () => ++asked === 2 })
  expect([write('abcdef'), write('ef'), asked]).toEqual(['ab cd -a -b -c -d ef', 'ef', 3])
})
