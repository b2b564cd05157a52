// Connections, channels and consumers of a client that is connected while the requests are sent.

import { connect } from 'amqplib'
import type { Api, ConnectedClients, Section } from '../request.ts'
import { linesOf } from '../request.ts'

/** A consumer on one channel, a publisher with confirms on another. */
async function connectClients(port: number, api: Api): Promise<ConnectedClients> {
  const connection = await connect(
    { hostname: '127.0.0.1', port, username: 'guest', password: 'guest', heartbeat: 60 },
    // The platform is that of the recording; amqplib would name the version of Node.js that runs the test.
    {
      clientProperties: {
        connection_name: 'cart',
        product: 'shop',
        platform: 'Node.JS v20.20.2',
        version: '2.3.1',
      },
    },
  )
  // The requests end it.
  connection.on('error', () => {})
  const consumer = await connection.createChannel()
  await consumer.prefetch(10)
  await consumer.assertQueue('baskets', { durable: true })
  await consumer.consume('baskets', () => {}, { consumerTag: 'reader', arguments: { note: 'x' } })
  const publisher = await connection.createConfirmChannel()
  publisher.publish('', 'baskets', Buffer.from('apples'))
  publisher.publish('amq.topic', 'nowhere', Buffer.from('pears'))
  await publisher.waitForConfirms()
  const { text } = await api('until 0.user_provided_name=cart GET /connections')
  const [first] = JSON.parse(text) as { name: string }[]
  const names = new Map([['connection', encodeURIComponent(first?.name ?? '')]])
  return { names, close: () => connection.close().catch(() => {}) }
}

export const clients: Section = {
  name: 'connections, channels and consumers',
  connect: connectClients,
  lines: linesOf(`
    until 0.channels=2 GET /connections
    GET /connections/{connection}
    GET /connections/{connection}/channels?columns=name,number
    GET /connections/{connection}/sessions
    GET /connections/username/guest?columns=name,user
    GET /connections/username/stranger
    GET /connections/missing
    GET /vhosts/%2F/connections?columns=name
    GET /vhosts/%2F/channels?columns=name
    GET /vhosts/nowhere/connections
    until length=2 GET /channels?columns=name,number
    until 1.message_stats.publish=2 GET /channels?sort=number
    until message_stats.deliver GET /channels/{connection}%20(1)
    until message_stats.publish GET /channels/{connection}%20(2)
    GET /channels/{connection}%20(3)
    until length=1 GET /consumers
    GET /consumers/%2F?columns=consumer_tag,queue
    GET /consumers/nowhere
    until consumer_details.0 GET /queues/%2F/baskets
    until message_stats.publish_in GET /exchanges/%2F/amq.topic
    until message_stats.publish=2 GET /overview?columns=message_stats,object_totals,queue_totals
    until messages_details.rate GET /queues/%2F/baskets?lengths_age=60&lengths_incr=5&columns=messages_details
    DELETE /connections/missing
    with x-reason=because DELETE /connections/{connection}
    until length=0 GET /connections
    until length=0 GET /channels
    until length=0 GET /consumers
    GET /connections/{connection}
    DELETE /connections/{connection}
    DELETE /connections/username/guest
    DELETE /queues/%2F/baskets
  `),
}
