// Writes that go past the stream of a socket, on real sockets.

import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { SocketTransport } from '../../../gateways/host/transport.ts'
import { eventually } from '../../support/wait.ts'

async function open(isPlain = true) {
  const server = createServer({ pauseOnConnect: true, allowHalfOpen: true })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const peer = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [[socket]] = await Promise.all([once(server, 'connection'), once(peer, 'connect')])
  server.close()
  const transport = new SocketTransport(socket as Socket, isPlain)
  const errors: Error[] = []
  const ignore = (): void => {}
  transport.start({
    onData: ignore,
    nextReadSize: () => 0,
    onDataEnd: ignore,
    onEnd: ignore,
    onError: (error) => errors.push(error),
    onClose: ignore,
  })
  onTestFinished(() => transport.destroy())
  return { transport, peer, errors }
}

test('what the kernel does not take at once follows in order, and all of it is counted', async () => {
  const { transport, peer } = await open()
  const large = Buffer.alloc(32 * 2 ** 20, 'abcdefg')
  const sent = transport.writeAtOnce(large)
  expect(sent).toBeGreaterThan(0)
  transport.write([large.subarray(sent)], () => transport.end())
  // The peer makes room in the kernel before the stream of the socket hears of it.
  const overtaking: number[] = []
  peer.on('readable', () => {
    if (transport.queued() > 0) overtaking.push(transport.writeAtOnce(Buffer.from('!')))
  })
  expect((await buffer(peer)).equals(large)).toBe(true)
  expect(new Set(overtaking)).toEqual(new Set([0]))
  expect(transport.describe().bytesSent).toBe(large.length)
})

test('nothing is written to a closed socket, whose descriptor another one may have by now', async () => {
  const { transport } = await open()
  transport.destroy()
  await open()
  expect(transport.writeAtOnce(Buffer.from('secret'))).toBe(0)
})

test('nothing is written past a layer such as TLS', async () => {
  const { transport } = await open(false)
  expect(transport.writeAtOnce(Buffer.from('secret'))).toBe(0)
})

test('a broken socket is left to the write that reports it', async () => {
  const { transport, peer, errors } = await open()
  transport.pause()
  peer.resetAndDestroy()
  const bytes = Buffer.from('late')
  await eventually('the reset has arrived', () => transport.writeAtOnce(bytes) === 0)
  transport.write([bytes], () => {})
  await eventually('the error is reported', () => errors.length > 0)
})
