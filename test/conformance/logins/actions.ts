// The permission table: what a client of each protocol can do, and the permissions that it needs.

import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { Client as StompClient } from '@stomp/stompjs'
import type { ChannelModel, ConfirmChannel } from 'amqplib'
import { connect } from 'amqplib'
import type { IClientOptions, MqttClient } from 'mqtt'
import mqtt from 'mqtt'
import type * as Streams from 'rabbitmq-stream-js-client'
import type { Connection, EventContext, TargetTerminusOptions } from 'rhea'
import rhea from 'rhea'
import { WebSocket } from 'ws'
import type { Broker } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { streams } from '../../support/stream-library.ts'

export const permissions = [
  'vhost',
  'configure',
  'write',
  'read',
  'topic-write',
  'topic-read',
] as const
export type Permission = (typeof permissions)[number]

export interface Login {
  readonly username: string
  readonly password: string
}

/** Rejects if the broker refuses it. */
type Action = (broker: Broker, login: Login) => Promise<unknown>

/** The actions need these to exist. */
export async function declareForActions(admin: HttpApi): Promise<void> {
  await admin.put('/queues/%2F/q', { durable: true })
  await admin.put('/queues/%2F/s', { durable: true, arguments: { 'x-queue-type': 'stream' } })
  await admin.put('/exchanges/%2F/x', { type: 'direct' })
  await admin.post('/bindings/%2F/e/x/q/s', { routing_key: 'partition' })
  await admin.post('/bindings/%2F/e/amq.topic/q/q', { routing_key: 'k' })
}

export async function connectAmqp({ host, port }: Broker, login: Login): Promise<ChannelModel> {
  const connection = await connect({ hostname: host, port, ...login }, { noDelay: true })
  return connection.on('error', () => undefined)
}

export function connectMqtt(broker: Broker, options: IClientOptions): Promise<MqttClient> {
  return mqtt.connectAsync({
    host: broker.host,
    port: broker.portOf('mqtt'),
    protocolVersion: 5,
    reconnectPeriod: 0,
    ...options,
  })
}

function amqp091(act: (channel: ConfirmChannel) => unknown): Action {
  return async (broker, login) => {
    const connection = await connectAmqp(broker, login)
    try {
      const channel = await connection.createConfirmChannel()
      await new Promise((resolve, reject) => {
        channel.on('error', reject)
        Promise.resolve(act(channel))
          .then(() => channel.waitForConfirms())
          .then(resolve, reject)
      })
    } finally {
      await connection.close()
    }
  }
}

function amqp10(success: string, act: (connection: Connection) => void): Action {
  return ({ host, port }, login) => {
    const container = rhea.create_container()
    const connection = container.connect({ host, port, reconnect: false, ...login })
    act(connection)
    const refuse = (event: string): void => {
      container.on(event, ({ delivery }: EventContext) =>
        container.emit('error', delivery?.remote_state?.['error'] ?? new Error(event)),
      )
    }
    for (const event of ['rejected', 'disconnected']) refuse(event)
    container.on('error', () => undefined)
    return once(container, success).finally(() => connection.close())
  }
}

function mqtt5(act: (client: MqttClient) => Promise<unknown>): Action {
  return async (broker, login) => {
    const client = await connectMqtt(broker, login)
    const disconnected = new Promise((_, reject) =>
      client.on('disconnect', ({ reasonCode }) => reject(new Error(`DISCONNECT ${reasonCode}`))),
    )
    return Promise.race([act(client), disconnected]).finally(() => client.end(true))
  }
}

function stomp(act: (client: StompClient, headers: { receipt: string }) => void): Action {
  return (broker, { password: passcode, username: login }) => {
    const url = `ws://${broker.host}:${broker.portOf('http/web-stomp')}/ws`
    const client = new StompClient({
      webSocketFactory: () => new WebSocket(url),
      connectHeaders: { login, passcode },
      reconnectDelay: 0,
    })
    return new Promise((resolve, reject) => {
      client.onConnect = () => act(client, { receipt: 'r' })
      client.onUnhandledReceipt = resolve
      client.onStompError = (frame) => reject(new Error(frame.body))
      client.activate()
    }).finally(() => client.deactivate({ force: true }))
  }
}

function stream(act: (client: Streams.Client) => Promise<unknown>): Action {
  return (broker, login) =>
    new Promise((resolve, reject) => {
      // Only its log tells that the vhost was refused.
      const debug = (line: string): void => {
        if (line.startsWith('Open response: false')) reject(new Error('access denied'))
      }
      const logger = { debug, info() {}, warn() {}, error() {} }
      streams
        .connect(
          { hostname: broker.host, port: broker.portOf('stream'), vhost: '/', ...login },
          logger,
        )
        .then((client) => act(client).finally(() => client.close()))
        .then(resolve, reject)
    })
}

function http(method: string, path: string, body?: object): Action {
  return async (broker, { password, username }) => {
    const bearer = password.startsWith('ey') ? { authorization: `Bearer ${password}` } : {}
    const answer = await new HttpApi(broker, username, password).send(method, path, body, bearer)
    if (answer.status >= 300) throw new Error(JSON.stringify(answer.body))
  }
}

/** What clients make of a refusal for lack of permission. */
export const refusal: RegExp =
  /access .*refused|not[ _]authori[sz]ed|access denied|has no permissions in a virtual host|got <ConnectionClose|DISCONNECT 135|code (12|16)\b/i

const body = Buffer.from('m')
const message = { properties: {}, routing_key: 'k', payload: 'm', payload_encoding: 'string' }
const temporaryQueue = {
  dynamic: true,
  expiry_policy: 'link-detach',
  capabilities: ['temporary-queue'],
} as TargetTerminusOptions
const queueOptions = { exclusive: true, deadLetterExchange: 'x' }

export const actions: readonly (readonly [
  title: string,
  needs: readonly Permission[],
  act: Action,
])[] = [
  [
    'AMQP 0-9-1: declare a queue',
    ['vhost', 'configure', 'read', 'write'],
    amqp091((it) => it.assertQueue('', queueOptions)),
  ],
  [
    'AMQP 0-9-1: declare a queue that dead-letters with a topic',
    ['topic-write'],
    amqp091((it) =>
      it.assertQueue('', {
        exclusive: true,
        deadLetterExchange: 'amq.topic',
        deadLetterRoutingKey: 'k',
      }),
    ),
  ],
  [
    'AMQP 0-9-1: declare an exchange',
    ['configure', 'read', 'write'],
    amqp091((it) =>
      it.assertExchange(randomUUID(), 'direct', { durable: false, alternateExchange: 'x' }),
    ),
  ],
  [
    'AMQP 0-9-1: dead-letter to a topic exchange with all keys',
    ['topic-write'],
    amqp091((it) => it.assertQueue('', { exclusive: true, deadLetterExchange: 'amq.topic' })),
  ],
  [
    'AMQP 0-9-1: make a topic exchange the alternate one',
    ['topic-write'],
    amqp091((it) =>
      it.assertExchange(randomUUID(), 'direct', { durable: false, alternateExchange: 'amq.topic' }),
    ),
  ],
  [
    'AMQP 0-9-1: lead a binding to a topic exchange',
    ['topic-write'],
    amqp091((it) => it.bindExchange('amq.topic', 'x', randomUUID())),
  ],
  [
    'AMQP 0-9-1: declare passively',
    [],
    amqp091((it) => Promise.all([it.checkQueue('q'), it.checkExchange('x')])),
  ],
  [
    'AMQP 0-9-1: delete',
    ['configure'],
    amqp091((it) => it.deleteQueue('none').then(() => it.deleteExchange('none'))),
  ],
  [
    'AMQP 0-9-1: bind a queue',
    ['write', 'read', 'topic-read'],
    amqp091((it) => it.bindQueue('q', 'amq.topic', 'k')),
  ],
  [
    'AMQP 0-9-1: unbind an exchange',
    ['write', 'read'],
    amqp091((it) => it.unbindExchange('x', 'amq.direct', 'k')),
  ],
  [
    'AMQP 0-9-1: publish',
    ['write', 'topic-write'],
    amqp091((it) => it.publish('amq.topic', 'k', body, { CC: 'l' })),
  ],
  ['AMQP 0-9-1: consume', ['read'], amqp091((it) => it.consume('q', () => undefined))],
  ['AMQP 0-9-1: get', ['read'], amqp091((it) => it.get('q'))],
  ['AMQP 0-9-1: purge', ['read'], amqp091((it) => it.purgeQueue('q'))],
  [
    'AMQP 1.0: send',
    ['vhost', 'write', 'topic-write'],
    amqp10('accepted', (it) => it.open_sender('/exchanges/amq.topic/k').send({ body })),
  ],
  ['AMQP 1.0: receive', ['read'], amqp10('receiver_open', (it) => it.open_receiver('/queues/q'))],
  [
    'AMQP 1.0: declare',
    ['configure'],
    amqp10('sendable', (it) => it.open_sender({ target: temporaryQueue })),
  ],
  [
    'MQTT: publish',
    ['vhost', 'write', 'topic-write'],
    mqtt5((it) => it.publishAsync('k', 'm', { qos: 1 })),
  ],
  [
    'MQTT: retain',
    ['topic-write'],
    mqtt5((it) => it.publishAsync('k', 'm', { qos: 2, retain: true })),
  ],
  ['MQTT: subscribe with QoS 0', ['read', 'topic-read'], mqtt5((it) => it.subscribeAsync('quiet'))],
  [
    'MQTT: subscribe with QoS 1',
    ['configure', 'write', 'read', 'topic-read'],
    mqtt5((it) => it.subscribeAsync('quiet', { qos: 1 })),
  ],
  [
    'STOMP: send',
    ['vhost', 'write', 'topic-write'],
    stomp((it, headers) => it.publish({ destination: '/topic/k', headers })),
  ],
  [
    'STOMP: subscribe',
    ['configure', 'read', 'topic-read'],
    stomp((it, headers) => it.subscribe('/topic/quiet', () => {}, headers)),
  ],
  [
    'stream: create',
    ['vhost', 'configure'],
    stream((it) => it.createStream({ stream: randomUUID() })),
  ],
  [
    'stream: create and delete a super stream',
    ['configure', 'write', 'read'],
    stream(async (it) => {
      const streamName = randomUUID()
      await it.createSuperStream({ streamName }, undefined, 1)
      await it.deleteSuperStream({ streamName })
    }),
  ],
  [
    'stream: find a partition',
    ['write'],
    stream(async (it) => {
      await it.queryPartitions({ superStream: 'x' })
      await it.routeQuery({ superStream: 'x', routingKey: 'partition' })
    }),
  ],
  ['stream: publish', ['write'], stream((it) => it.declarePublisher({ stream: 's' }))],
  [
    'stream: subscribe',
    ['read'],
    stream((it) => it.declareConsumer({ stream: 's', offset: streams.Offset.next() }, () => {})),
  ],
  ['HTTP: declare', ['vhost', 'configure'], http('PUT', '/queues/%2F/q', { durable: true })],
  [
    'HTTP: bind',
    ['read', 'topic-read'],
    http('POST', '/bindings/%2F/e/amq.topic/q/q', { routing_key: 'k' }),
  ],
  [
    'HTTP: publish',
    ['write', 'topic-write'],
    http('POST', '/exchanges/%2F/amq.topic/publish', message),
  ],
  ['HTTP: resume a queue', ['configure'], http('PUT', '/queues/%2F/q/resume')],
]
