// Routing keys that are not UTF-8. AMQP 0-9-1 lets them through, and other protocols must not choke on them.

import { once } from 'node:events'
import { connect } from 'node:net'
import { connectAsync } from 'mqtt'
import { expect, it, onTestFinished } from 'vitest'
import { encodePublish } from '../support/amqp-wire.ts'
import type { Clients } from '../support/clients.ts'
import { describeBrokers } from '../support/profiles.ts'
import { RawClient } from '../support/raw-client.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { eventually } from '../support/wait.ts'

/** The longest key. Decoded and encoded again, it would be three times as long. */
const key = Buffer.concat([Buffer.from('binary.'), Buffer.alloc(248, 0xff)])
const standIn = '~'.repeat(key.length)

/** Libraries take keys as text, so this client puts the bytes into its frames, and looks for them in what it gets. */
async function binaryClient({ broker }: Clients) {
  const socket = connect(broker.port, broker.host)
  await once(socket, 'connect')
  const chunks: Buffer[] = []
  socket.on('data', (chunk: Buffer) => chunks.push(chunk))
  const client = new RawClient(socket)
  onTestFinished(() => client.destroy())
  await client.login()
  await client.openChannel(1)
  const publish = (exchange: string, mandatory = false): void => {
    const fields = { exchange, routingKey: standIn, mandatory, immediate: false }
    const frames = Buffer.from(encodePublish(1, fields, Buffer.from('m'), {}, 131_072))
    key.copy(frames, frames.indexOf(standIn))
    client.write(frames)
  }
  const keysGot = (): number =>
    Buffer.concat(chunks).toString('hex').split(key.toString('hex')).length - 1
  return { client, publish, keysGot }
}

describeBrokers(
  'a routing key that is not UTF-8',
  (use) => {
    async function boundQueue(args: object): Promise<string> {
      const channel = await use().channel()
      const { queue } = await channel.assertQueue(use().name('binary'), { arguments: args })
      await channel.bindQueue(queue, 'amq.topic', 'binary.*')
      return queue
    }

    it.each(['classic', 'quorum', 'stream'])('comes out of a %s queue as it is', async (type) => {
      const queue = await boundQueue({ 'x-queue-type': type })
      const { client, publish, keysGot } = await binaryClient(use())
      await client.call(1, 'basic.qos', { prefetchCount: 1 })
      await client.call(1, 'basic.consume', { queue })
      publish('amq.topic')
      await client.expect(1, 'basic.deliver')
      expect(keysGot()).toBe(1)
    })

    it('is returned as it is', async () => {
      const { client, publish, keysGot } = await binaryClient(use())
      publish('', true)
      await client.expect(1, 'basic.return')
      expect(keysGot()).toBe(1)
    })

    it('stays with a dead letter, and is in its x-death', async () => {
      const channel = await use().channel()
      const { queue } = await channel.assertQueue(use().name('dead'), { autoDelete: true })
      await channel.bindQueue(queue, 'amq.fanout', '')
      await boundQueue({ 'x-message-ttl': 0, 'x-dead-letter-exchange': 'amq.fanout' })
      const { client, publish, keysGot } = await binaryClient(use())
      await client.call(1, 'basic.consume', { queue })
      publish('amq.topic')
      await client.expect(1, 'basic.deliver')
      expect(keysGot()).toBe(2)
    })

    it('is binary to AMQP 1.0', async () => {
      const connection = connectRhea(use().broker)
      onTestFinished(() => discardRhea(connection))
      const receiver = connection.open_receiver(`/queues/${await boundQueue({})}`)
      const arrived = once(receiver, 'message')
      // The queue is deleted after the test.
      receiver.on('receiver_error', () => {})
      const { publish } = await binaryClient(use())
      publish('amq.topic')
      const [{ message }] = await arrived
      expect(message.message_annotations['x-routing-key']).toEqual(key)
    })

    it('is no topic of MQTT', async () => {
      const { broker } = use()
      const subscriber = await connectAsync(`mqtt://${broker.host}:${broker.portOf('mqtt')}`)
      onTestFinished(() => subscriber.endAsync(true))
      const topics: string[] = []
      subscriber.on('message', (topic) => topics.push(topic))
      await subscriber.subscribeAsync('binary/+', { qos: 1 })
      const { client, publish } = await binaryClient(use())
      publish('amq.topic')
      client.publish(1, { exchange: 'amq.topic', routingKey: 'binary.text' })
      await eventually('a message', () => topics.length > 0)
      expect(topics).toEqual(['binary/text'])
    })
  },
  { listen: ['mqtt'], warrenOnly: true },
)
