// How soon a client hears from the broker when there is nothing else to say, seen on raw sockets.
// RabbitMQ 4.0.5 does the same, but for streams, where each second heart-beat is left out.

import type { Socket } from 'node:net'
import { expect, it } from 'vitest'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import type { Clients } from '../support/clients.ts'
import { describeBrokers, GATEWAY_PROFILES } from '../support/profiles.ts'
import { StompClient } from '../support/stomp-client.ts'
import { StreamPeer } from '../support/stream-peer.ts'
import { eventually, pause } from '../support/wait.ts'

/** Sockets of clients that have just logged in; the broker has promised each a sign of life a second. */
const logins: Readonly<Record<string, (clients: Clients) => Promise<Socket>>> = {
  'AMQP 0-9-1': async (clients) => {
    const client = await clients.socket()
    await client.login({ heartbeat: 1 })
    return client.socket
  },
  'AMQP 1.0': async ({ broker }) =>
    (await Amqp10Peer.open(broker, { open: { idleTimeOut: 1000 } })).socket,
  STOMP: async ({ broker }) =>
    (await StompClient.login(broker.portOf('stomp'), { 'heart-beat': '0,1000' })).socket,
  streams: async ({ broker }) =>
    (await StreamPeer.login(broker.portOf('stream'), 'guest', 1)).socket,
}

describeBrokers(
  'heart-beats',
  (use) => {
    it('of each protocol come after half of the promised time', async () => {
      const checks = Object.entries(logins).map(async ([protocol, logIn]) => {
        // The clients come at different moments, which must make no difference. They are so far apart that the
        // machine can be busy with something else for a while without delaying most of them.
        const clients = Array.from({ length: 5 }, async (_, i) => {
          await pause(i * 350)
          return pausesOf(await logIn(use()), 3)
        })
        const pauses = await Promise.all(clients)
        for (const beat of [0, 1, 2]) {
          const ofBeat = pauses.map((each) => each[beat] ?? 0).sort((a, b) => a - b)
          expect(ofBeat[2], protocol).toBeGreaterThan(400)
          expect(ofBeat[2], protocol).toBeLessThan(650)
        }
      })
      await Promise.all(checks)
    })
  },
  { profiles: GATEWAY_PROFILES, listen: ['stomp', 'stream'] },
)

/** How long the socket is silent before each of the next `count` signs of life, milliseconds. */
async function pausesOf(socket: Socket, count: number): Promise<number[]> {
  const pauses: number[] = []
  let last = performance.now()
  socket.on('data', () => {
    const now = performance.now()
    pauses.push(now - last)
    last = now
  })
  await eventually(`${count} heart-beats`, () => pauses.length >= count)
  socket.destroy()
  return pauses
}
