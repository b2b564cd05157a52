import { expect, test, vi } from 'vitest'
import { AliveSet } from '../../../core/model/log/alive-set.ts'
import { DeliveryHistory } from '../../../core/model/log/delivery-history.ts'
import { Op } from '../../../core/store/format/wal-format.ts'
import { Checkpoint } from '../../../core/store/wal/checkpoint.ts'

test('a backlog is searched once, however many of its messages have a history', () => {
  const [alive, history] = [new AliveSet(), new DeliveryHistory()]
  const [backlog, delivered] = [10_000, 100]
  for (let position = 0; position < backlog; position++) alive.add(position)
  for (let position = 0; position < delivered; position++) history.set(position, 1)
  const searches = vi.spyOn(alive, 'firstDead')
  const queue = { queue: 1, alive, base: 0, owner: { history } }
  const checkpoint = new Checkpoint(new Map([[1, queue]]), [], 1)
  let marks = 0
  while (checkpoint.next()) if (checkpoint.record[0] === Op.mark) marks++
  expect(marks).toBe(delivered)
  expect(searches.mock.calls.filter(([from]) => from < backlog)).toHaveLength(1)
})
