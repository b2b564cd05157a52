// Cycles of AMQP 1.0 clients.

import { once } from 'node:events'
import type { Connection, Session } from 'rhea'
import { connectRhea } from '../support/rhea-client.ts'
import type { Application, Scenario, Scenarios } from './scenario.ts'

export async function connect({ broker }: Application): Promise<Connection> {
  const connection = connectRhea(broker)
  for (const event of ['error', 'disconnected']) connection.container.on(event, () => {})
  await once(connection, 'connection_open')
  return connection
}

/** Returns a function that closes the two links. */
async function sendToSelf(
  owner: Connection | Session,
  queue: string,
  name: string,
): Promise<() => Promise<unknown>> {
  const address = `/queues/${queue}`
  const receiver = owner.open_receiver({ name: `from ${name}`, source: address })
  const sender = owner.open_sender({ name: `to ${name}`, target: address })
  await once(sender, 'sendable')
  sender.send({ body: name, application_properties: { [name]: 1 } })
  await Promise.all([once(receiver, 'message'), once(sender, 'accepted')])
  return () => {
    for (const link of [sender, receiver]) link.close()
    return Promise.all([once(sender, 'sender_close'), once(receiver, 'receiver_close')])
  }
}

const links =
  (type: string): Scenario =>
  async (app) => {
    await app.declare(app.id, { 'x-queue-type': type })
    const connection = await connect(app)
    return async (name) => (await sendToSelf(connection, app.id, name))()
  }

export const amqp10: Scenarios = {
  'amqp10-connections': async (app) => {
    await app.declare(app.id)
    return async (name) => {
      const connection = await connect(app)
      await sendToSelf(connection, app.id, name)
      connection.close()
      await once(connection, 'connection_close')
    }
  },
  'amqp10-sessions': async (app) => {
    await app.declare(app.id)
    const connection = await connect(app)
    return async (name) => {
      const session = connection.create_session()
      session.begin()
      await sendToSelf(session, app.id, name)
      session.close()
      await once(session, 'session_close')
    }
  },
  'amqp10-links': links('quorum'),
  'amqp10-stream-links': links('stream'),
  'amqp10-addresses': async (app) => {
    const sender = (await connect(app)).open_sender({ target: {} as never })
    await once(sender, 'sendable')
    return async (name) => {
      await app.channel.assertQueue(name, { durable: false })
      sender.send({ to: `/queues/${name}`, body: name })
      await once(sender, 'accepted')
      await app.channel.deleteQueue(name)
    }
  },
}
