// That a client hears from the broker when there is nothing else to say, seen on raw sockets.
// RabbitMQ 4.0.5 does the same, but for streams, where each second heart-beat is left out.

import type { Socket } from 'node:net'
import { expect, it } from 'vitest'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import type { Clients } from '../support/clients.ts'
import { describeBrokers, GATEWAY_PROFILES } from '../support/profiles.ts'
import { StompClient } from '../support/stomp-client.ts'
import { StreamPeer } from '../support/stream-peer.ts'
import { eventually } from '../support/wait.ts'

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
    // gateways/heartbeats.test.ts has their exact times.
    it('of each protocol come, and not before half of the promised time', async () => {
      const checks = Object.entries(logins).map(async ([protocol, logIn]) => {
        const since = performance.now()
        const socket = await logIn(use())
        const times: number[] = []
        socket.on('data', () => times.push(performance.now() - since))
        await eventually(`three signs of life of ${protocol}`, () => times.length >= 3)
        for (const [beat, ms] of times.entries())
          expect(ms, protocol).toBeGreaterThan(400 * (beat + 1))
      })
      await Promise.all(checks)
    })
  },
  { profiles: GATEWAY_PROFILES, listen: ['stomp', 'stream'] },
)
