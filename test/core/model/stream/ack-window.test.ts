import { serialize } from 'node:v8'
import { expect, test } from 'vitest'
import { AckWindow } from '../../../../core/model/stream/ack-window.ts'

test('progress waits for held messages, and what is settled behind them takes no room', () => {
  const window = new AckWindow()
  const held = [0, 6000, 6002, 12_000]
  for (let offset = 0; offset <= 20_000; offset += 2) {
    window.push(offset)
    if (!held.includes(offset)) window.settle(offset)
  }
  expect(serialize(window).length).toBeLessThan(3000)
  expect([6002, 0, 6000, 12_000].map((offset) => window.settle(offset))).toEqual([
    -1, 5998, 11_998, 20_000,
  ])
})
