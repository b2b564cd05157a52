import { EventEmitter } from 'node:events'
import { expect, test, vi } from 'vitest'
import {
  UnverifiedBodies,
  unverifiedBytesMax,
} from '../../../gateways/http/messages/unverified-bodies.ts'

const chunk = Buffer.alloc(unverifiedBytesMax / 8)

/** Returns a function that ends the request with an event, and tells its status. */
function begin(
  bodies: UnverifiedBodies,
  remoteAddress: string,
): (event: string) => Promise<number> {
  const request = Object.assign(new EventEmitter(), { socket: { remoteAddress } })
  const status = bodies.read(request as never, chunk.length).then(
    () => 204,
    (error) => error.status,
  )
  request.emit('data', chunk)
  return (event) => {
    request.emit(event)
    return status
  }
}

test('the oldest requests of the busiest address give way, and ended ones count no more', async () => {
  const bodies = new UnverifiedBodies()
  for (let round = 0; round < 2; round++) {
    const endOther = begin(bodies, '10.0.0.1')
    const flood = Array.from({ length: 8 }, () => begin(bodies, '10.0.0.2'))
    expect(await endOther('end')).toBe(204)
    expect(await Promise.all(flood.map((end) => end('error')))).toEqual([
      503, 503, 503, 503, 400, 400, 400, 400,
    ])
  }
})

test('a body that comes byte by byte is kept in few buffers', async () => {
  const request = Object.assign(new EventEmitter(), { socket: {} })
  const body = new UnverifiedBodies().read(request as never, chunk.length)
  const sent = Buffer.alloc(10_000, 'abc')
  for (const byte of sent) request.emit('data', Buffer.of(byte))
  const { concat } = Buffer
  let kept = Number.NaN
  const spy = vi.spyOn(Buffer, 'concat').mockImplementation((chunks) => {
    kept = chunks.length
    return concat(chunks)
  })
  request.emit('end')
  spy.mockRestore()
  expect(kept).toBeLessThan(10)
  expect(await body).toEqual(sent)
})
