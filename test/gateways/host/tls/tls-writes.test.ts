import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { connect, createServer, TLSSocket } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { partBytes, wholeBytesMax } from '../../../../gateways/host/tls/tls-writes.ts'
import { SocketTransport } from '../../../../gateways/host/transport.ts'

/** A shared key needs no certificate. */
async function open() {
  const psk = randomBytes(32)
  const options = { ciphers: 'PSK-AES128-GCM-SHA256', maxVersion: 'TLSv1.2' } as const
  const server = createServer({ ...options, pskCallback: () => psk })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const peer = connect((server.address() as AddressInfo).port, '127.0.0.1', {
    ...options,
    rejectUnauthorized: false,
    pskCallback: () => ({ psk, identity: 'peer' }),
  })
  const [socket] = await once(server, 'secureConnection')
  server.close()
  const transport = new SocketTransport(socket, false)
  const writes = vi.spyOn(TLSSocket.prototype as Required<TLSSocket>, '_writev').mockClear()
  onTestFinished(() => {
    transport.destroy()
    peer.destroy()
    writes.mockRestore()
  })
  return { transport, peer, writes }
}

async function stallWholeWrite(): Promise<void> {
  const { transport, writes } = await open()
  const ended = new Promise<void>((resolve) =>
    transport.write([Buffer.alloc(wholeBytesMax)], resolve),
  )
  // This also shows that the closed sockets of earlier tests count no more.
  expect(writes.mock.lastCall?.[0][0]?.chunk.length).toBe(wholeBytesMax)
  onTestFinished(async () => {
    transport.destroy()
    await ended
  })
}

test('further large writes are encrypted part by part, and come whole and in order', async () => {
  await stallWholeWrite()
  const { transport, peer, writes } = await open()
  const pieces = [3, 1, 0.5, 0, 2.25, 0.125].map((parts) => randomBytes(parts * partBytes))
  transport.write(pieces.slice(0, 1), () => {})
  transport.write(pieces.slice(1), () => {})
  transport.end()
  expect(writes).toHaveBeenCalledOnce()
  expect(transport.queued()).toBe(Buffer.concat(pieces).length)
  expect((await buffer(peer)).equals(Buffer.concat(pieces))).toBe(true)
  expect(writes).toHaveBeenCalledTimes(7)
})

test('nothing more is encrypted for a socket that is closed', async () => {
  await stallWholeWrite()
  const { transport, writes } = await open()
  await new Promise<void>((resolve) => {
    transport.write([Buffer.alloc(3 * partBytes)], resolve)
    transport.destroy()
  })
  expect(writes).toHaveBeenCalledOnce()
})

test('the parts of many sockets are spread over rounds of the event loop', async () => {
  await stallWholeWrite()
  const sockets = await Promise.all(Array.from({ length: 4 }, open))
  const writes = vi.spyOn(TLSSocket.prototype as Required<TLSSocket>, '_writev')
  // With this clock, each part uses up the time of a round.
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 10))
  onTestFinished(() => clock.mockRestore())
  for (const { transport } of sockets) transport.write([Buffer.alloc(2 * partBytes)], () => {})
  for (const { peer } of sockets) peer.resume()
  for (
    let written = sockets.length;
    written < 2 * sockets.length;
    written = writes.mock.calls.length
  ) {
    await new Promise(setImmediate)
    expect(writes.mock.calls.length - written).toBeLessThanOrEqual(1)
  }
})
