import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { listen } from '../../../bench/logins/stand-in.ts'
import { forwardingServer } from '../../../gateways/host/forwarded-listener.ts'
import { originBytes } from '../../../shared/cluster.ts'

test('only who knows the key can say where a forwarded connection comes from', async () => {
  const { port, stop } = await listen(
    forwardingServer('right', (socket) => socket.end(`${socket.remoteAddress}`)),
  )
  onTestFinished(stop)
  const origin = JSON.stringify({ remoteAddress: '192.0.2.1' }).padEnd(originBytes)
  const claim = (key: string): Promise<string> => text(connect(port, '127.0.0.1').end(key + origin))
  expect([await claim('right'), await claim('wrong')]).toEqual(['192.0.2.1', ''])
})
