// Consumers that hold deliveries for too long. A quorum queue takes them back and tells the consumer. Otherwise
// the channel (session, connection) is closed, and what it held goes back.

import type { ConsumeMessage } from 'amqplib'
import type { EventContext } from 'rhea'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Described } from '../../shared/amqp10/value.ts'
import { list, ulong } from '../../shared/amqp10/value.ts'
import { Amqp10Peer } from '../support/amqp10-peer.ts'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients, channelError, consume, getOne, send } from '../support/clients.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { describeBrokers, PROFILES } from '../support/profiles.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { StompClient } from '../support/stomp-client.ts'
import { eventually, pause, within } from '../support/wait.ts'

const released: Described = { type: 'described', descriptor: ulong(0x26), value: list([]) }

describeBrokers(
  'a consumer timeout',
  (use) => {
    function timedOut(ms: number): string {
      return (
        `PRECONDITION_FAILED - delivery acknowledgement on channel 1 timed out. Timeout value used: ${ms} ms. ` +
        'This timeout value can be configured, see consumers doc guide to learn more'
      )
    }

    it('of a classic queue closes the channel', async () => {
      const connection = await use().connect()
      const [channel, other] = [await use().channel(connection), await use().channel(connection)]
      const queue = use().name('q')
      await other.assertQueue(queue, {
        arguments: { 'x-consumer-timeout': 200 },
      })
      send(other, queue, 'held')
      // In a cluster, the delivery waits for a commit, so the timeout may follow it at once.
      const closed = channelError(channel, () => {})
      const inbox = await consume(channel, queue)
      await inbox.bodies(1)
      expect(await closed).toEqual({ code: 406, text: timedOut(200), classId: 0, methodId: 0 })
      const again = await eventually('it comes back', () => getOne(other, queue, { noAck: true }))
      expect(again.content.toString()).toBe('held')
      expect(again.fields.redelivered).toBe(true)
    })

    async function quorumQueue(more: Record<string, unknown> = {}): Promise<string> {
      const channel = await use().confirmChannel()
      const queue = use().name('q')
      const args = { 'x-queue-type': 'quorum', 'x-delivery-limit': 0, ...more }
      await channel.assertQueue(queue, { arguments: args })
      send(channel, queue, 'held')
      await channel.waitForConfirms()
      return queue
    }

    it('of a quorum queue cancels the consumer, and is no failure of the message', async () => {
      const queue = await quorumQueue({ 'x-consumer-timeout': 100 })
      const channel = await use().channel()
      const got: (ConsumeMessage | null)[] = []
      await channel.consume(queue, (message) => got.push(message))
      await eventually('the consumer is cancelled', () => got.length === 2)
      expect(got[1]).toBeNull()
      // An acknowledgement that comes too late does nothing.
      channel.ack(got[0] as ConsumeMessage)
      expect(await channel.checkQueue(queue)).toMatchObject({ messageCount: 1, consumerCount: 0 })
      const again = await getOne(channel, queue, { noAck: true })
      expect(again?.properties.headers).toMatchObject({ 'x-acquired-count': 1 })
    })

    it('of a quorum queue closes the channel of a basic.get', async () => {
      const queue = await quorumQueue({ 'x-consumer-timeout': 100 })
      const channel = await use().channel()
      expect((await channelError(channel, () => getOne(channel, queue))).text).toBe(timedOut(100))
    })

    /** Returns when the receiver has got the message, and was told that it is released. */
    async function releasedFrom(queue: string): Promise<Amqp10Peer> {
      const peer = await Amqp10Peer.open(use().broker)
      await peer.begin()
      await peer.attachReceiver(1, `/queues/${queue}`, 10)
      await peer.expect('transfer')
      const { performative } = await peer.expect('disposition')
      expect(performative).toMatchObject({ role: false, first: 0, state: released })
      expect(performative).not.toMatchObject({ settled: true })
      return peer
    }

    it.each([0, 5])(
      'releases the deliveries of AMQP 1.0, and goes on when those up to %i are settled',
      async (last) => {
        const queue = await quorumQueue({ 'x-consumer-timeout': 100 })
        const peer = await releasedFrom(queue)
        const channel = await use().channel()
        expect(await channel.checkQueue(queue)).toMatchObject({ messageCount: 1, consumerCount: 1 })
        peer.send(0, 'disposition', { role: true, first: 0, last, settled: true, state: released })
        expect((await peer.expect('transfer')).performative).toMatchObject({ deliveryId: 1 })
        peer.destroy()
      },
    )

    it('of a single active receiver lets the next consumer take over', async () => {
      const single = { 'x-single-active-consumer': true, 'x-consumer-timeout': 100 }
      const queue = await quorumQueue(single)
      const peer = await releasedFrom(queue)
      const next = await consume(await use().channel(), queue, { noAck: true })
      expect(await next.bodies(1)).toEqual(['held'])
      peer.destroy()
    })

    it('of a consumer wins over that of its queue', async () => {
      const connection = await use().connect()
      const [first, second] = [await use().channel(connection), await use().channel(connection)]
      const queue = use().name('q')
      await first.assertQueue(queue, { arguments: { 'x-consumer-timeout': 100 } })
      send(first, queue, 'a')
      const patient = await consume(second, queue, { arguments: { 'x-consumer-timeout': 600_000 } })
      await patient.bodies(1)
      await use().outlast(600)
      for (const message of patient.messages) second.ack(message)
      await second.checkQueue(queue)
      await second.cancel(patient.consumerTag)
      send(first, queue, 'b')
      const closed = channelError(first, () => {})
      const hasty = await consume(first, queue, { arguments: { 'x-consumer-timeout': 300 } })
      await hasty.bodies(1)
      expect((await closed).text).toBe(timedOut(300))
    })

    it('holds for what basic.get has taken, and for nothing that is acknowledged in time', async () => {
      const channel = await use().channel()
      const queue = use().name('q')
      await channel.assertQueue(queue, { arguments: { 'x-consumer-timeout': 1500 } })
      for (let i = 0; i < 5; i++) {
        send(channel, queue, `${i}`)
        const got = await eventually('a message', () => getOne(channel, queue))
        await pause(400)
        channel.ack(got)
      }
      const closed = channelError(channel, () => {})
      send(channel, queue, 'last')
      await eventually('a message', () => getOne(channel, queue))
      expect((await closed).text).toBe(timedOut(1500))
    })
  },
  { warrenOnly: true, profiles: PROFILES.slice(0, 2) },
)

describe('a consumer timeout of other protocols, or by the settings', () => {
  let broker: Broker
  let clients: Clients
  const settings = ['shards=3', 'consumer_timeout=200', 'consumer_timeout_response=close_channel']

  beforeAll(async () => {
    broker = await startWarren({ settings, listen: ['mqtt', 'stomp'], admin: true })
    clients = new Clients(broker)
  })

  afterAll(async () => {
    await clients.close()
    await broker.stop()
  })

  async function held(args: Record<string, unknown>): Promise<string> {
    const queue = clients.name('q')
    const channel = await clients.channel()
    await channel.assertQueue(queue, { arguments: args })
    send(channel, queue, 'held')
    return queue
  }

  async function comesBack(queue: string): Promise<void> {
    const channel = await clients.channel()
    const again = await eventually('it comes back', () => getOne(channel, queue, { noAck: true }))
    expect(again.fields.redelivered).toBe(true)
  }

  it('is for quorum queues only, and closes the channel if that is the response', async () => {
    const [patient, hasty] = [await clients.channel(), await clients.channel()]
    const [classic, quorum] = [await held({}), await held({ 'x-queue-type': 'quorum' })]
    await (await consume(patient, classic)).bodies(1)
    expect((await channelError(hasty, () => consume(hasty, quorum))).code).toBe(406)
    await clients.outlast(400)
    expect((await patient.checkQueue(classic)).messageCount).toBe(0)
  })

  it('ends a STOMP connection', async () => {
    const queue = await held({ 'x-queue-type': 'quorum' })
    const client = await StompClient.login(broker.portOf('stomp'))
    client.send('SUBSCRIBE', { destination: `/amq/queue/${queue}`, id: '1', ack: 'client' })
    await client.expect('MESSAGE')
    const error = await client.expect('ERROR')
    expect(error.body.toString()).toContain('delivery acknowledgement timed out')
    await client.whenClosed()
    await comesBack(queue)
  })

  it('ends an AMQP 1.0 session on a classic queue', async () => {
    const queue = await held({ 'x-consumer-timeout': 200 })
    const connection = connectRhea(broker)
    const error = new Promise<string | undefined>((resolve) => {
      connection.on('session_error', ({ session }: EventContext) => {
        resolve((session?.error as { condition?: string } | undefined)?.condition)
      })
    })
    connection.open_receiver({ source: `/queues/${queue}`, autoaccept: false })
    expect(await within('the session ends', error)).toBe('amqp:precondition-failed')
    await comesBack(queue)
    discardRhea(connection)
  })

  it('ends an MQTT connection', async () => {
    const definition = { 'consumer-timeout': 200 }
    await broker.admin({ op: 'setPolicy', vhost: '/', name: 'p', pattern: '^mqtt-', definition })
    const raw = await new MqttClients(broker).login(5, {
      clean: false,
      properties: { sessionExpiryInterval: 1000 },
    })
    raw.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'held/#', qos: 1 }] })
    await raw.packet('suback')
    const channel = await clients.channel()
    channel.publish('amq.topic', 'held.a', Buffer.from('m'), { persistent: true })
    await raw.packet('publish')
    expect((await raw.packet('disconnect')).reasonCode).toBe(0x83)
    await raw.untilClosed()
  })
})
