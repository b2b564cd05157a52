import { expect, test, vi } from 'vitest'
import { partsOf, queuesPerPart } from '../../../../core/shard/dispatch/destinations.ts'
import type { Dispatcher } from '../../../../core/shard/dispatch/dispatch.ts'
import { SplitPublish } from '../../../../core/shard/dispatch/split-publish.ts'
import { newDestinations } from '../../../../core/shard/state/destinations.ts'
import type { PublishRoute } from '../../../../core/shard/state/route-cache.ts'

test('each queue gets a split message once, and the publisher hears of it after the last answer', () => {
  const ids = Array.from({ length: queuesPerPart * 2 + 1 }, (_, id) => id)
  const queue = { durable: true, logsAll: false, logPosition: 0, refused: false, accept: () => -1 }
  const local = ids.map((id) => ({ id, ...queue }))
  const split = new SplitPublish({} as PublishRoute, partsOf({ ...newDestinations(), local }))
  const reached: number[] = []
  let room = 0
  const dispatcher: Pick<Dispatcher, 'hasRoom' | 'send'> = {
    hasRoom: (to) => to.durable <= queuesPerPart && room-- > 0,
    send: (to, _words, _at, _flags, _row, part) => {
      const answers = reached.length === 0 ? 1 : 0
      part?.placed(answers, reached.push(...to.local.map(({ id }) => id)), false, false)
    },
  }
  const receipt = { placed: vi.fn(), answered: vi.fn() }
  const attempt = (): boolean => {
    room = 1
    return split.send(dispatcher as Dispatcher, new Int32Array(0), 0, 0, -1, receipt)
  }
  expect([attempt(), attempt(), attempt(), attempt()]).toEqual([false, false, false, false])
  expect(reached.join()).toBe(ids.join())
  split.answered(0, true)
  expect(attempt()).toBe(true)
  expect(receipt.placed.mock.calls).toEqual([[0, ids.length, true, false]])
})
