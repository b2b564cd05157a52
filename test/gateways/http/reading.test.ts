import { expect, test, vi } from 'vitest'
import type { BusSession } from '../../../gateways/http/bus-session.ts'
import { readMessages } from '../../../gateways/http/messages/reading.ts'
import { BusRig } from '../bus/bus-rig.ts'

const options = { mode: 'ack_requeue_false', count: 1000, bytesMax: 0 } as const

/** Each `get` on this session finds a message with 128 KiB of properties. */
function endlessQueue() {
  const get = vi.fn(async () => ({ body: Buffer.alloc(0), headSize: 128 * 1024 }))
  return { get, session: { bus: new BusRig().open().bus, until: get } as unknown as BusSession }
}

test('properties count towards the size of an answer', async () => {
  const mayGrow = vi.fn(async () => true)
  expect(
    await readMessages(endlessQueue().session, 'q', options, () => false, mayGrow),
  ).toHaveLength(512)
  expect(mayGrow).toHaveBeenCalledOnce()
})

test('no more messages are taken for a client that has gone', async () => {
  const { get, session } = endlessQueue()
  const isGone = (): boolean => get.mock.calls.length >= 3
  await expect(readMessages(session, 'q', options, isGone, vi.fn())).rejects.toThrow()
  expect(get).toHaveBeenCalledTimes(3)
})

test('an answer that may not grow has all messages that were taken', async () => {
  const { get, session } = endlessQueue()
  expect(
    await readMessages(
      session,
      'q',
      options,
      () => false,
      async () => false,
    ),
  ).toHaveLength(8)
  expect(get).toHaveBeenCalledTimes(8)
})
