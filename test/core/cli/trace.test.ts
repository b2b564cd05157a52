import { expect, onTestFinished, test, vi } from 'vitest'
import type { Call } from '../../../core/cli/verb.ts'
import type { MessageFeed } from '../../../core/cli/verbs/message-feed.ts'
import { followDeliveries } from '../../../core/cli/verbs/trace.ts'

test.each([
  ['this command has turned it on', false],
  ['another command had turned it on, and ends too', true],
])('tracing is off in the end although a look at it is slow: %s', async (_, wasOn) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const after = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
  const vhost = { tracing: wasOn }
  let looks = 0
  const api = {
    item: async () => {
      if (++looks === 2) await after(500)
      return { ...vhost }
    },
    put: async (_path: string, { tracing }: typeof vhost) => Object.assign(vhost, { tracing }),
  }
  const follow = async (): Promise<void> => {
    await after(1100)
    expect([looks, vhost.tracing]).toEqual([2, true])
    if (wasOn) vhost.tracing = false
  }
  const call = { api, vhost: '/' } as unknown as Call
  const ended = followDeliveries(call, 'q', { follow } as unknown as MessageFeed)
  await Promise.all([ended, vi.advanceTimersByTimeAsync(5000)])
  expect(vhost.tracing).toBe(false)
})
