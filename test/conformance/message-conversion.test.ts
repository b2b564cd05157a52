// What readers of AMQP 1.0 and 0-9-1 are given of one message, whoever has published it and whatever
// queue it waits in, with the types on the wire. The values are those that RabbitMQ 4.0.5 gave.

import { afterEach, expect, it } from 'vitest'
import type { AmqpMap, AmqpValue } from '../../shared/amqp10/value.ts'
import {
  binary,
  bool,
  list,
  map,
  NULL,
  symbol,
  uint,
  ulong,
  utf8,
} from '../../shared/amqp10/value.ts'
import type { FieldValue, Properties } from '../support/amqp-wire.ts'
import { TypedValue } from '../support/amqp-wire.ts'
import { Amqp10Peer, dataMessage, section } from '../support/amqp10-peer.ts'
import { externalBroker } from '../support/broker.ts'
import type { MessageText } from '../support/message-text.ts'
import { textOf10, textOf091 } from '../support/message-text.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import { CORE_PROFILES, describeBrokers, itOnWarren } from '../support/profiles.ts'
import { RawClient } from '../support/raw-client.ts'
import { StompClient } from '../support/stomp-client.ts'

const queueTypes = ['classic', 'quorum', 'stream'] as const
type QueueType = (typeof queueTypes)[number]

const field = (letter: string, value: FieldValue): TypedValue => new TypedValue(letter, value)
const urn = 'urn:uuid:00112233-4455-6677-8899-aabbccddeeff'
const uuid = Buffer.from(urn.slice(9).replaceAll('-', ''), 'hex')
const body = { 'body 0': '75 binary "b"' }

/** One value of each type of 0-9-1, and what it is in 1.0 and in 0-9-1 again. */
const fields: readonly (readonly [name: string, FieldValue, in10: string, back: string])[] = [
  ['text', field('S', 'grün'), 'utf8 grün', 'S grün'],
  ['no-text', field('S', Uint8Array.of(0xff, 1)), 'binary 0xff01', 'S 0xff01'],
  ['with-nul', field('S', 'a\0b'), 'binary 0x610062', 'S a\\0b'],
  ['bytes', field('x', Uint8Array.of(1, 255)), 'binary 0x01ff', 'S 0x01ff'],
  ['yes', field('t', true), 'boolean true', 't true'],
  ['byte', field('b', -5), 'byte -5', 'b -5'],
  ['ubyte', field('B', 200), 'ubyte 200', 'B 200'],
  ['short', field('s', -300), 'short -300', 's -300'],
  ['ushort', field('u', 60_000), 'ushort 60000', 'u 60000'],
  ['int', field('I', -70_000), 'int -70000', 'I -70000'],
  ['uint', field('i', 4_000_000_000), 'uint 4000000000', 'i 4000000000'],
  ['long', field('l', -(2 ** 40)), 'long -1099511627776', 'l -1099511627776'],
  ['time', field('T', 1_700_000_000), 'timestamp 1700000000000', 'T 1700000000'],
  ['float', field('f', 0.5), 'float 0.5', 'f 0.5'],
  ['double', field('d', 0.1), 'double 0.1', 'd 0.1'],
]
const nested: typeof fields = [
  ['array', field('A', [field('I', 1), field('S', 'x')]), 'list [int 1, utf8 x]', 'A [I 1, S x]'],
  ['table', field('F', { k: field('t', true) }), 'map {symbol k: boolean true}', 'F {k: t true}'],
]

/** One value of each type of 1.0, and what it is in 0-9-1. */
const values: readonly (readonly [name: string, AmqpValue, in10: string, in091: string])[] = [
  ['text', utf8('grün'), 'utf8 grün', 'S grün'],
  ['symbol', symbol('sym'), 'symbol sym', 'S sym'],
  ['bytes', binary(Uint8Array.of(1, 255)), 'binary 0x01ff', 'S 0x01ff'],
  ['no', bool(false), 'boolean false', 't false'],
  ['byte', { type: 'byte', value: -5 }, 'byte -5', 'b -5'],
  ['ubyte', { type: 'ubyte', value: 200 }, 'ubyte 200', 'B 200'],
  ['short', { type: 'short', value: -300 }, 'short -300', 's -300'],
  ['ushort', { type: 'ushort', value: 60_000 }, 'ushort 60000', 'u 60000'],
  ['int', { type: 'int', value: -7 }, 'int -7', 'I -7'],
  ['uint', uint(0), 'uint 0', 'i 0'],
  ['long', { type: 'long', value: -(2 ** 40) }, 'long -1099511627776', 'l -1099511627776'],
  ['ulong', ulong(2n ** 64n - 1n), 'ulong 18446744073709551615', 'l -1'],
  ['time', { type: 'timestamp', value: 5_123 }, 'timestamp 5123', 'T 5'],
  ['float', { type: 'float', value: 0.5 }, 'float 0.5', 'f 0.5'],
  ['double', { type: 'double', value: 0.1 }, 'double 0.1', 'd 0.1'],
]
// RabbitMQ 4.0.5 fails over annotations that are null.
const valuesAndNull: typeof values = [...values, ['null', NULL, 'null', 'V null']]

const everyProperty: Properties = {
  contentType: 'text/plain',
  contentEncoding: 'gzip',
  deliveryMode: 2,
  priority: 7,
  correlationId: 'c-1',
  expiration: '60000000',
  messageId: urn,
  timestamp: 1_700_000_000,
  type: 'kind',
  userId: 'guest',
  appId: 'app',
  clusterId: 'cluster',
  headers: { plain: 'v', 'x-own': 'mine', timestamp_in_ms: field('l', 5) },
}

describeBrokers(
  'one message to readers of every kind',
  (use) => {
    const peers: { destroy(): void }[] = []

    afterEach(() => {
      for (const peer of peers.splice(0)) peer.destroy()
    })

    /** Queues of every type that get what is published to amq.topic with `key`. */
    async function bound(key: string): Promise<(type: QueueType, reader: string) => string> {
      const channel = await use().channel()
      const names = new Map<string, string>()
      for (const type of queueTypes) {
        for (const reader of ['0-9-1', '1.0']) {
          const name = use().name('converted')
          names.set(`${type} ${reader}`, name)
          await channel.assertQueue(name, { arguments: { 'x-queue-type': type } })
          await channel.bindQueue(name, 'amq.topic', key)
        }
      }
      return (type, reader) => names.get(`${type} ${reader}`) ?? ''
    }

    /** What readers are given but for what depends on the delivery. */
    async function seen(
      publish: (key: string) => Promise<void>,
    ): Promise<Record<`${QueueType} by ${'1.0' | '0-9-1'}`, MessageText>> {
      const key = use().name('key')
      const queueFor = await bound(key)
      await publish(key)
      const found: Record<string, MessageText> = {}
      for (const type of queueTypes) {
        found[`${type} by 1.0`] = await by10(queueFor(type, '1.0'), type, key)
        found[`${type} by 0-9-1`] = await by091(queueFor(type, '0-9-1'), type, key)
      }
      return found as Awaited<ReturnType<typeof seen>>
    }

    async function by10(queue: string, type: QueueType, key: string): Promise<MessageText> {
      const peer = await Amqp10Peer.open(use().broker)
      peers.push(peer)
      await peer.begin()
      if (type === 'stream') await peer.attachStreamReader(0, queue, 1)
      else await peer.attachReceiver(0, `/queues/${queue}`, 1)
      const text = textOf10((await peer.expect('transfer')).payload)
      const delivery = {
        'first-acquirer': 'boolean true',
        'delivery-count': 'uint 0',
        'annotation x-exchange': 'utf8 amq.topic',
        'annotation x-routing-key': `utf8 ${key}`,
        ...(type === 'stream' ? { 'annotation x-stream-offset': 'long 0' } : {}),
      }
      return without(text, delivery)
    }

    async function by091(queue: string, type: QueueType, key: string): Promise<MessageText> {
      const client = await RawClient.connect(use().broker.port, use().broker.host)
      peers.push(client)
      client.typedHeaders = true
      await client.login()
      await client.openChannel(1)
      await client.call(1, 'basic.qos', { prefetchCount: 1 })
      const args = type === 'stream' ? { 'x-stream-offset': 'first' } : {}
      await client.call(1, 'basic.consume', { queue, arguments: args })
      const text = textOf091(await client.expect(1, 'basic.deliver'))
      const delivery = {
        exchange: 'amq.topic',
        'routing key': key,
        redelivered: 'false',
        ...(type === 'stream' ? { 'header x-stream-offset': 'l 0' } : {}),
      }
      return without(text, delivery)
    }

    async function publish091(key: string, properties: Properties): Promise<void> {
      const client = await RawClient.connect(use().broker.port, use().broker.host)
      peers.push(client)
      await client.login()
      await client.openChannel(1)
      await client.call(1, 'confirm.select')
      client.publish(1, { exchange: 'amq.topic', routingKey: key, properties, body: 'b' })
      await client.expect(1, 'basic.ack')
    }

    async function publish10(key: string, ...sections: Uint8Array[]): Promise<void> {
      const peer = await Amqp10Peer.open(use().broker)
      peers.push(peer)
      await peer.begin()
      await peer.attachSender(0, `/exchanges/amq.topic/${key}`)
      await peer.expect('flow')
      peer.transfer(0, 0, Buffer.concat([section(0x70, list([bool(true)])), ...sections]))
      await peer.expect('disposition')
    }

    it('0-9-1: every property', async () => {
      const found = await seen((key) => publish091(key, everyProperty))
      const in10 = {
        durable: 'boolean true',
        priority: 'ubyte 7',
        ttl: 'uint 60000000',
        'annotation x-basic-type': 'utf8 kind',
        'annotation x-own': 'utf8 mine',
        'message-id': `uuid 0x${uuid.toString('hex')}`,
        'user-id': 'binary "guest"',
        'correlation-id': 'utf8 c-1',
        'content-type': 'symbol text/plain',
        'content-encoding': 'symbol gzip',
        'creation-time': 'timestamp 1700000000000',
        'group-id': 'utf8 app',
        'property plain': 'utf8 v',
        'property timestamp_in_ms': 'long 5',
        // RabbitMQ has this only if the header is that of its interceptor.
        ...(externalBroker() === undefined && {
          'annotation x-opt-rabbitmq-received-time': 'timestamp 5',
        }),
        ...body,
      }
      expect(found['classic by 1.0']).toEqual(in10)
      expect(found['quorum by 1.0']).toEqual(in10)
      expect(found['stream by 1.0']).toEqual(in10)
      // 1.0 has no place for the cluster id, and streams keep what 1.0 has.
      const { clusterId, ...inStream } = found['classic by 0-9-1']
      expect(clusterId).toBe('cluster')
      expect(found['stream by 0-9-1']).toEqual(inStream)
    })

    it('0-9-1: headers of every type', async () => {
      const headers = Object.fromEntries([
        ...fields.map(([name, value]) => [name, value]),
        ...[...fields, ...nested].map(([name, value]) => [`x-${name}`, value]),
        // Application properties are no place for these.
        ...nested.map(([name, value]) => [name, value]),
      ])
      const found = await seen((key) => publish091(key, { headers }))
      const in10 = {
        durable: 'boolean false',
        ...Object.fromEntries(fields.map(([name, , text]) => [`property ${name}`, text])),
        ...Object.fromEntries(
          [...fields, ...nested].map(([name, , text]) => [`annotation x-${name}`, text]),
        ),
        ...body,
      }
      expect(found['classic by 1.0']).toEqual(in10)
      expect(found['quorum by 1.0']).toEqual(in10)
      expect(found['stream by 1.0']).toEqual(in10)
      expect(found['stream by 0-9-1']).toEqual({
        deliveryMode: '1',
        ...Object.fromEntries(fields.map(([name, , , text]) => [`header ${name}`, text])),
        ...Object.fromEntries(
          [...fields, ...nested].map(([name, , , text]) => [`header x-${name}`, text]),
        ),
        body: '"b"',
      })
    })

    it('0-9-1: headers with names that brokers give', async () => {
      const headers = {
        'x-exchange': 'made',
        'x-routing-key': 'up',
        'x-basic-type': 'kind',
        'x-message-id': 'id',
        'x-reply-to-topic': 'a.b',
        'x-death': field('A', [field('F', { queue: 'q' })]),
        'x-delivery-count': field('l', 7),
      }
      const found = await seen((key) => publish091(key, { headers }))
      const in10 = {
        durable: 'boolean false',
        'annotation x-basic-type': 'utf8 kind',
        'annotation x-message-id': 'utf8 id',
        'annotation x-reply-to-topic': 'utf8 a.b',
        'annotation x-death': 'list [map {symbol queue: utf8 q}]',
        'annotation x-delivery-count': 'long 7',
        ...body,
      }
      expect(found['classic by 1.0']).toEqual(in10)
      expect(found['quorum by 1.0']).toEqual(in10)
      expect(found['stream by 1.0']).toEqual(in10)
      expect(found['stream by 0-9-1']).toEqual({
        deliveryMode: '1',
        type: 'kind',
        'header x-message-id': 'S id',
        'header x-reply-to-topic': 'S a.b',
        'header x-delivery-count': 'l 7',
        body: '"b"',
      })
    })

    it('1.0: every property', async () => {
      const time: AmqpValue = { type: 'timestamp', value: 1_700_000_000_123 }
      const properties = list([
        { type: 'uuid', value: uuid },
        binary(Buffer.from('guest')),
        utf8('/queues/to'),
        utf8('subject'),
        utf8('/exchanges/x/k'),
        ulong(7),
        symbol('text/plain'),
        symbol('gzip'),
        time,
        time,
        utf8('group'),
        uint(3),
        utf8('reply group'),
      ])
      const footer = section(0x78, map([[symbol('x-opt-sum'), uint(1)]]))
      const found = await seen((key) =>
        publish10(key, section(0x73, properties), dataMessage('o'), dataMessage('ne'), footer),
      )
      const in10 = {
        durable: 'boolean true',
        'message-id': `uuid 0x${uuid.toString('hex')}`,
        'user-id': 'binary "guest"',
        to: 'utf8 /queues/to',
        subject: 'utf8 subject',
        'reply-to': 'utf8 /exchanges/x/k',
        'correlation-id': 'ulong 7',
        'content-type': 'symbol text/plain',
        'content-encoding': 'symbol gzip',
        'absolute-expiry-time': 'timestamp 1700000000123',
        'creation-time': 'timestamp 1700000000123',
        'group-id': 'utf8 group',
        'group-sequence': 'uint 3',
        'reply-to-group-id': 'utf8 reply group',
        'body 0': '75 binary "o"',
        'body 1': '75 binary "ne"',
        'footer x-opt-sum': 'uint 1',
      }
      const in091 = {
        contentType: 'text/plain',
        contentEncoding: 'gzip',
        deliveryMode: '2',
        correlationId: '7',
        replyTo: '/exchanges/x/k',
        messageId: urn,
        timestamp: '1700000000',
        userId: 'guest',
        appId: 'group',
        body: '"one"',
      }
      for (const type of queueTypes) {
        expect(found[`${type} by 1.0`]).toEqual(in10)
        expect(found[`${type} by 0-9-1`]).toEqual(in091)
      }
    })

    it('1.0: application properties and annotations of every type', async () => {
      const properties: AmqpMap = valuesAndNull.map(([name, value]) => [utf8(name), value])
      const annotations: AmqpMap = [
        ...values.map(([name, value]): AmqpMap[number] => [symbol(`x-${name}`), value]),
        [symbol('x-list'), list([uint(1), utf8('x')])],
        [symbol('x-map'), map([[utf8('k'), bool(true)]])],
        [symbol('x-basic-type'), utf8('kind')],
        [symbol('x-opt-rabbitmq-received-time'), { type: 'timestamp', value: 5123 }],
        [symbol('x-delivery-count'), { type: 'long', value: 7 }],
      ]
      const found = await seen((key) =>
        publish10(
          key,
          section(0x72, map(annotations)),
          section(0x74, map([...properties, [utf8('x-property'), uint(5)]])),
          dataMessage('b'),
        ),
      )
      const in10 = {
        durable: 'boolean true',
        ...Object.fromEntries(values.map(([name, , text]) => [`annotation x-${name}`, text])),
        'annotation x-list': 'list [uint 1, utf8 x]',
        'annotation x-map': 'map {utf8 k: boolean true}',
        'annotation x-basic-type': 'utf8 kind',
        'annotation x-opt-rabbitmq-received-time': 'timestamp 5123',
        'annotation x-delivery-count': 'long 7',
        ...Object.fromEntries(valuesAndNull.map(([name, , text]) => [`property ${name}`, text])),
        'property x-property': 'uint 5',
        ...body,
      }
      const in091 = {
        deliveryMode: '2',
        type: 'kind',
        ...Object.fromEntries(valuesAndNull.map(([name, , , text]) => [`header ${name}`, text])),
        ...Object.fromEntries(values.map(([name, , , text]) => [`header x-${name}`, text])),
        'header x-list': 'A [i 1, S x]',
        'header x-map': 'F {k: t true}',
        'header x-property': 'i 5',
        'header timestamp_in_ms': 'l 5123',
        'header x-delivery-count': 'l 7',
        body: '"b"',
      }
      for (const type of queueTypes) {
        expect(found[`${type} by 1.0`]).toEqual(in10)
        expect(found[`${type} by 0-9-1`]).toEqual(in091)
      }
    })

    it('1.0: ids that 0-9-1 cannot hold, and a body that is no data', async () => {
      const properties = list([binary(uuid), NULL, NULL, NULL, NULL, utf8('x'.repeat(256))])
      const found = await seen((key) =>
        publish10(key, section(0x73, properties), section(0x77, utf8('v'))),
      )
      const long = `${'x'.repeat(20)}... (256)`
      for (const type of queueTypes) {
        expect(found[`${type} by 1.0`]).toEqual({
          durable: 'boolean true',
          'message-id': `binary 0x${uuid.toString('hex')}`,
          'correlation-id': `utf8 ${long}`,
          'body 0': '77 utf8 v',
        })
        expect(found[`${type} by 0-9-1`]).toEqual({
          deliveryMode: '2',
          type: 'amqp-1.0',
          'header x-message-id': `x 0x${uuid.toString('hex')}`,
          'header x-correlation-id': `S ${long}`,
          body: '0x005377a10176',
        })
      }
    })

    it('MQTT: every property', async () => {
      const found = await seen(async (key) => {
        const clients = new MqttClients(use().broker)
        const { client } = await clients.connect({ protocolVersion: 5 })
        const properties = {
          contentType: 'text/plain',
          correlationData: Buffer.from('c-1'),
          responseTopic: 'answers/here',
          userProperties: { plain: 'v', 'x-own': 'mine' },
        }
        await client.publishAsync(key, 'b', { qos: 1, properties })
        await clients.tidy()
      })
      const address = '/exchanges/amq.topic/answers.here'
      const common = { contentType: 'text/plain', deliveryMode: '2', body: '"b"' }
      const headers = { 'header plain': 'S v', 'header x-own': 'S mine' }
      for (const type of queueTypes) {
        expect(found[`${type} by 1.0`]).toEqual({
          durable: 'boolean true',
          'annotation x-own': 'utf8 mine',
          'reply-to': `utf8 ${address}`,
          'correlation-id': 'binary "c-1"',
          'content-type': 'symbol text/plain',
          'property plain': 'utf8 v',
          ...body,
        })
      }
      expect(found['classic by 0-9-1']).toEqual({
        ...common,
        correlationId: 'c-1',
        ...headers,
        'header x-reply-to-topic': 'S answers.here',
      })
      expect(found['stream by 0-9-1']).toEqual({
        ...common,
        replyTo: address,
        ...headers,
        'header x-correlation-id': 'x "c-1"',
      })
    })

    it('STOMP: every property', async () => {
      const found = await seen(async (key) => {
        const client = await StompClient.login(use().broker.portOf('stomp'))
        peers.push(client)
        const headers = {
          'content-type': 'text/plain',
          persistent: 'true',
          priority: '7',
          'correlation-id': 'c-1',
          'reply-to': '/queue/answers',
          'amqp-message-id': 'm-1',
          type: 'kind',
          'app-id': 'app',
          plain: 'v',
          'x-own': 'mine',
        }
        client.send('SEND', { destination: `/topic/${key}`, ...headers }, 'b')
      })
      const in10 = {
        durable: 'boolean true',
        priority: 'ubyte 7',
        'annotation x-basic-type': 'utf8 kind',
        'annotation x-own': 'utf8 mine',
        'message-id': 'utf8 m-1',
        'reply-to': 'utf8 /queue/answers',
        'correlation-id': 'utf8 c-1',
        'content-type': 'symbol text/plain',
        'group-id': 'utf8 app',
        'property plain': 'utf8 v',
        ...body,
      }
      for (const type of queueTypes) expect(found[`${type} by 1.0`]).toEqual(in10)
      expect(found['stream by 0-9-1']).toEqual(found['classic by 0-9-1'])
    })

    // Since RabbitMQ 4.2.
    itOnWarren('the name of a queue to answer to is an address in 1.0', async () => {
      const by091 = await seen((key) => publish091(key, { replyTo: 'a/b ü' }))
      const properties = section(
        0x73,
        list([NULL, NULL, NULL, NULL, utf8('/queues/a%2Fb%20%C3%BC')]),
      )
      const by10 = await seen((key) => publish10(key, properties, dataMessage('b')))
      for (const type of queueTypes) {
        for (const found of [by091, by10]) {
          expect(found[`${type} by 1.0`]['reply-to']).toBe('utf8 /queues/a%2Fb%20%C3%BC')
          expect(found[`${type} by 0-9-1`]['replyTo']).toBe('a/b ü')
        }
      }
    })
  },
  { profiles: CORE_PROFILES, listen: ['mqtt', 'stomp'] },
)

/** `text` less the parts in `delivery`, each of which must be there. */
function without(text: MessageText, delivery: MessageText): MessageText {
  expect(text).toMatchObject(delivery)
  return Object.fromEntries(Object.entries(text).filter(([name]) => !(name in delivery)))
}
