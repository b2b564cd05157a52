import { expect, test } from 'vitest'
import type { Operation } from './linearizability.ts'
import { isLinearizable } from './linearizability.ts'

function op(request: Operation['request'], start: number, at: number, ok = true): Operation {
  return { request, start, answer: { ok, at } }
}
const unanswered: Operation = { request: 'direct', start: 0 }

test.each([
  ['a check during a declaration', true, [op('direct', 0, 3), op('check', 1, 2, false)]],
  ['a late effect', true, [unanswered, op('check', 1, 2, false), op('check', 3, 4)]],
  ['a stale check', false, [op('direct', 0, 1), op('check', 2, 3, false)]],
  ['two winners', false, [op('direct', 0, 2), op('fanout', 1, 3)]],
  ['an effect that is undone', false, [unanswered, op('check', 1, 2), op('check', 3, 4, false)]],
])('a history with %s is linearizable: %s', (_, expected, history) => {
  expect(isLinearizable(history)).toBe(expected)
})
