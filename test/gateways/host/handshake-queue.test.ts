import { setImmediate as nextRound } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { HandshakeQueue } from '../../../gateways/host/handshake-queue.ts'

it('a burst of handshakes is spread over rounds, in order, and gets its share of a busy gateway', async () => {
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => clock.mockRestore())
  const queue = new HandshakeQueue()
  let done = ''
  for (const name of 'abcdefg') {
    const step = (): void => {
      done += name
      now += 1
    }
    if (queue.admits()) step()
    else queue.add(step)
  }
  for (const otherWorkMs of [0, 6, 0]) {
    done += ' '
    now += otherWorkMs
    expect(queue.admits()).toBe(false)
    await nextRound()
  }
  expect(done).toBe('ab c def g')
  expect(queue.admits()).toBe(true)
})
