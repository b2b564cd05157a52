import { expect, test, vi } from 'vitest'
import { ChunkCache, cacheBytesMax } from '../../../../gateways/stream/session/chunk-cache.ts'
import type { ReadAt } from '../../../../shared/stream/read-window.ts'

/** The cache holds four such chunks. */
const quarter = cacheBytesMax / 4 - 100

function setUp() {
  const readAt = vi.fn<ReadAt>((fd, bytes, at, size, position) => {
    bytes.fill(fd + position, at, at + size)
    return size
  })
  const cache = new ChunkCache(readAt)
  const send = (fd: number, position: number, size = quarter) => {
    const view = vi.fn<(bytes: Uint8Array, onSent: () => void) => void>()
    cache.read(fd, position, size)?.sendTo({ view })
    const [bytes, onSent] = view.mock.lastCall ?? expect.unreachable()
    expect([bytes.length, bytes.at(-1)]).toEqual([size, fd + position])
    return { bytes, onSent }
  }
  return { cache, readAt, send }
}

test('a chunk is read once, until its file is closed', () => {
  const { cache, readAt, send } = setUp()
  for (const fd of [1, 2, 1, 2]) for (const position of [0, 10]) send(fd, position)
  expect(readAt).toHaveBeenCalledTimes(4)
  cache.forget(1)
  for (const fd of [1, 2]) send(fd, 0)
  expect(readAt).toHaveBeenCalledTimes(5)
})

test('memory is used again, but not while a slow socket has still to take it', () => {
  const { readAt, send } = setUp()
  const slow = send(1, 0)
  for (let position = 0; position < 20; position++) send(1, position, quarter - position).onSent()
  expect(slow.bytes[0]).toBe(1)
  expect(new Set(readAt.mock.calls.map(([, memory]) => memory)).size).toBe(4)
})

test('the oldest chunks make room for one of another size', () => {
  const { readAt, send } = setUp()
  for (const position of [0, 1, 2, 3]) send(1, position)
  send(1, 4, 2 * quarter)
  readAt.mockClear()
  for (const position of [3, 2, 1]) send(1, position)
  expect(readAt).toHaveBeenCalledTimes(1)
})

test('a chunk that is cut off is not kept', () => {
  const { cache, readAt, send } = setUp()
  readAt.mockReturnValueOnce(5)
  expect(cache.read(1, 6, quarter)).toBeUndefined()
  send(1, 6)
})
