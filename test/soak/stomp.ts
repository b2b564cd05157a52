// Cycles of STOMP clients.

import { StompClient } from '../support/stomp-client.ts'
import type { Scenarios } from './scenario.ts'
import { alone } from './scenario.ts'

async function sendToSelf(client: StompClient, name: string): Promise<void> {
  const destination = `/topic/${name}`
  client.send('SUBSCRIBE', { id: name, destination, ack: 'client' })
  client.send('BEGIN', { transaction: name })
  client.send('SEND', { destination, transaction: name, [name]: name, 'reply-to': '/temp-queue/r' })
  client.send('COMMIT', { transaction: name })
  client.send('ACK', { id: (await client.expect('MESSAGE')).headers['ack'] as string })
}

export const stomp: Scenarios = {
  'stomp-connections':
    ({ broker }) =>
    async (name) => {
      const client = await StompClient.login(broker.portOf('stomp'))
      await sendToSelf(client, name)
      client.socket.destroy()
    },
  'stomp-subscriptions': alone(async ({ broker }) => {
    const client = await StompClient.login(broker.portOf('stomp'))
    return async (name) => {
      await sendToSelf(client, name)
      client.send('UNSUBSCRIBE', { id: name })
    }
  }),
  'stomp-queues': alone(async ({ broker, channel }) => {
    const client = await StompClient.login(broker.portOf('stomp'))
    return async (name) => {
      await client.done('SEND', { destination: `/queue/${name}` })
      await channel.deleteQueue(name)
    }
  }),
}
