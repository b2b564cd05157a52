import { expect, test } from 'vitest'
import { OpenWriters, shortageMs } from '../../../../core/store/streams/open-writers.ts'

test('closes the oldest streams that a group does not need, and more of them during a shortage', () => {
  const steps: string[] = []
  const streams = [...'abcdef'].map((name) => ({
    name,
    writer: { releaseFiles: () => void steps.push(`-${name}`) },
  }))
  const writers = new OpenWriters(() => 4)
  const write = (names: string, now = 0): string => {
    const dirty = streams.filter(({ name }) => names.includes(name))
    writers.inGroups(dirty, now, (group) => steps.push(group.map(({ name }) => name).join('')))
    return steps.splice(0).join(' ')
  }
  expect([write('abcd'), write('ae')]).toEqual(['abcd', '-b ae'])
  expect(write('abcdef')).toBe('-e abcd -a -c ef')
  writers.onOutOfDescriptors(0)
  expect(write('abc')).toBe('-d -e -f ab -b c')
  expect(write('abcd', shortageMs)).toBe('abcd')
})
