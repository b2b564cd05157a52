import { expect, test } from 'vitest'
import { CostlyRequests } from '../../../shared/bus/costly-requests.ts'

test('one request is under way at a time, and those that are not wanted any more are passed over', () => {
  const requests = new CostlyRequests()
  const sent = new Map<string, () => void>()
  const add = (name: string): void =>
    requests.add((onAnswered) => {
      if (name !== 'unwanted') sent.set(name, onAnswered)
      return sent.has(name)
    })
  for (const name of ['unwanted', 'a', 'unwanted', 'unwanted', 'b']) add(name)
  expect([...sent.keys()]).toEqual(['a'])
  sent.get('a')?.()
  expect([...sent.keys()]).toEqual(['a', 'b'])
  sent.get('b')?.()
  add('c')
  expect([...sent.keys()]).toEqual(['a', 'b', 'c'])
})
