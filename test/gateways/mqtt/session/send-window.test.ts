import { expect, test } from 'vitest'
import { periodMs, SendWindow } from '../../../../gateways/mqtt/session/send-window.ts'

/** The window after one second in which the client has acknowledged so many messages. */
function after(perSecond: number, window = new SendWindow(0, 65535)): number {
  for (let i = 0; i < perSecond; i++) window.onAcknowledged((i * 1000) / perSecond)
  return window.size(1000)
}

test('the window is what a client acknowledges in 20 ms, between 10 and 1000', () => {
  expect([1, 400, 5000, 100_000].map((rate) => after(rate))).toEqual([10, 10, 100, 1000])
})

test('it shrinks when the client stops', () => {
  const window = new SendWindow(0, 65535)
  after(5000, window)
  expect(window.size(1000 + 2 * periodMs)).toBe(10)
})

test('mqtt.prefetch and the receive maximum of the client are never exceeded', () => {
  expect(after(5000, new SendWindow(10, 65535))).toBe(10)
  expect(after(5000, new SendWindow(0, 3))).toBe(3)
  expect(after(1, new SendWindow(500, 65535))).toBe(500)
})
