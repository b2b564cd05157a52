import { connect } from 'node:net'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { listen } from '../../../../bench/logins/stand-in.ts'
import { forwardingServer } from '../../../../gateways/host/http/forwarded-listener.ts'
import { originBytes, originReceipt } from '../../../../shared/cluster.ts'

test('only who knows the key can say where a forwarded connection comes from', async () => {
  const { port, stop } = await listen(
    forwardingServer('right', (socket) => socket.end(`${socket.remoteAddress}`)),
  )
  onTestFinished(stop)
  const origin = JSON.stringify({ remoteAddress: '192.0.2.1' }).padEnd(originBytes)
  const claim = (key: string): Promise<string> => text(connect(port, '127.0.0.1').end(key + origin))
  expect([await claim('right'), await claim('wrong')]).toEqual([`${originReceipt}192.0.2.1`, ''])
})

test('a connection that does not send the key in time is closed', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const server = forwardingServer('right', () => {})
  const sockets = ['ri', `right${'{}'.padEnd(originBytes)}`].map((sent) => {
    const socket = new PassThrough()
    server.emit('connection', socket)
    socket.write(sent)
    return socket
  })
  await vi.advanceTimersByTimeAsync(11_000)
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, false])
})
