import { serialize } from 'node:v8'
import { expect, test } from 'vitest'
import { DeadPositions } from '../../../../core/store/format/dead-positions.ts'
import { GenerationSpan } from '../../../../core/store/format/generation-span.ts'
import { Op } from '../../../../core/store/format/wal-format.ts'

/** Each queue has three messages, of which the first is settled. */
function generationOf(queues: number) {
  const [span, dead] = [new GenerationSpan(), new DeadPositions()]
  for (let position = 0; position < 3; position++)
    for (let queue = 1; queue <= queues; queue++) span.note(queue, position)
  for (let queue = 1; queue <= queues; queue++)
    dead.note(Int32Array.of(Op.settle, queue, 0, 0, 1, 0), 0)
  return { alive: span.aliveMax(dead), bytes: serialize(span).length }
}

test('a generation counts the messages of a few queues, and keeps nothing of further ones', () => {
  expect(generationOf(64).alive).toBe(128)
  expect(generationOf(65).alive).toBe(Number.POSITIVE_INFINITY)
  expect(generationOf(10_000)).toEqual(generationOf(65))
})
