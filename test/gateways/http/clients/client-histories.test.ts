import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { HttpHost } from '../../../../gateways/host/http/http-app.ts'
import type { Counts } from '../../../../gateways/http/clients/client-histories.ts'
import { ClientHistories } from '../../../../gateways/http/clients/client-histories.ts'

const span = { age: 20, step: 5 }
const host = { wall: () => Date.now() } as unknown as HttpHost

beforeEach(() => void vi.useFakeTimers({ now: 1_700_000_000_000 }))
afterEach(() => void vi.useRealTimers())

test('a client has a history from the first request for it on', async () => {
  const histories = new ClientHistories(host)
  let sent = 0
  const read = async (): Promise<Counts> => ({ recv_oct: 0, send_oct: ++sent * 100 })
  const tell = (): object =>
    histories.of('a', ['recv_oct', 'send_oct'], { send_oct: 0 }, read, span)('send_oct')
  expect(tell()).toMatchObject({ samples: [{ sample: 0 }] })
  await vi.advanceTimersByTimeAsync(10_000)
  expect(tell()).toMatchObject({
    samples: [{ sample: 200 }, { sample: 100 }, { sample: 0 }],
    avg_rate: 20,
  })
  histories.close()
})

test('nobody is asked about a client that has gone, or whose history nobody reads', async () => {
  const histories = new ClientHistories(host)
  let asked = 0
  const read = async (): Promise<Counts | undefined> => {
    asked++
    return undefined
  }
  histories.of('gone', ['publish'], {}, read, span)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(asked).toBe(1)
  histories.of('unread', ['publish'], {}, async () => ({ publish: ++asked }), span)
  await vi.advanceTimersByTimeAsync(3_600_000)
  expect(asked).toBeLessThan(130)
  expect(vi.getTimerCount()).toBe(0)
})
