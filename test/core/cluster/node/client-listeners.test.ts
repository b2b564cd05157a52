import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ClientListeners } from '../../../../core/cluster/node/client-listeners.ts'
import { forwardsAtOnce, turnMsMax } from '../../../../core/cluster/node/forward-queue.ts'
import { loadConfig } from '../../../../core/node/config/load.ts'
import { serviceListeners } from '../../../../shared/config/services.ts'
import { createLog } from '../../../../shared/log.ts'

test('clients that have given up in the queue are skipped, and the others lose no byte', async () => {
  const { config } = loadConfig({ env: {}, set: ['management.tcp.local=127.0.0.1:0'] })
  const unused = Object.values(serviceListeners)
    .flat()
    .filter(({ key }) => key !== 'management.tcp')
  const received: string[] = []
  const sockets: Socket[] = []
  const listeners = new ClientListeners({
    config: { ...config, ...Object.fromEntries(unused.map(({ key }) => [key, []])) },
    log: createLog(() => {}),
    // Each client takes its whole turn.
    forward: (_, socket) => {
      const index = received.push('') - 1
      socket.on('data', (chunk) => {
        received[index] += String(chunk)
      })
      sockets.push(socket.resume())
      return new Promise(() => {})
    },
  })
  await listeners.start()
  onTestFinished(() => {
    for (const { server } of listeners['listeners']) server.close()
    for (const socket of sockets) socket.destroy()
  })
  const send = (request: string): Socket => {
    const socket = connect(listeners.addresses[0]?.port ?? 0, '127.0.0.1').on('error', () => {})
    sockets.push(socket)
    socket.write(request)
    return socket
  }

  // These are ahead in the queue for two seconds.
  const silent = Array<string>((2000 / turnMsMax) * forwardsAtOnce).fill('')
  for (const request of silent) send(request)
  const abandoned = [send('').end(), send('abandoned').end()]
  const patient = ['short', randomBytes(300_000).toString('hex')]
  for (const request of patient) send(request)
  await expect.poll(() => received).toEqual([...silent, ...patient])
  await expect.poll(() => abandoned.every(({ closed }) => closed)).toBe(true)
})
