// Cycles of MQTT clients.

import type { IClientOptions, MqttClient } from 'mqtt'
import { connectAsync } from 'mqtt'
import type { QoS } from 'mqtt-packet'
import type { Application, Scenario, Scenarios } from './scenario.ts'
import { body } from './scenario.ts'

const lasting = { clean: false, properties: { sessionExpiryInterval: 3600 } }

export async function connect(
  { broker }: Application,
  clientId: string,
  options: IClientOptions = {},
): Promise<MqttClient> {
  const client = await connectAsync({
    host: broker.host,
    port: broker.portOf(options.protocol === 'ws' ? 'http/web-mqtt' : 'mqtt'),
    username: 'guest',
    password: 'guest',
    protocolVersion: 5,
    reconnectPeriod: 0,
    clientId,
    ...options,
  })
  return client.on('error', () => {})
}

export const nextMessage = (client: MqttClient): Promise<unknown> =>
  new Promise((resolve) => client.once('message', resolve))

async function sendToSelf(
  client: MqttClient,
  topic: string,
  qos: QoS,
  filter = topic,
): Promise<void> {
  await client.subscribeAsync(filter, { qos })
  await Promise.all([nextMessage(client), client.publishAsync(topic, body, { qos })])
}

const anyQos = (name: string): QoS => (Number.parseInt(name, 10) % 3) as QoS

const connections =
  (options: IClientOptions): Scenario =>
  (app) =>
  async (name) => {
    const will = { topic: name, payload: Buffer.from(name), qos: 1 } as const
    const client = await connect(app, name, { will, ...options })
    await sendToSelf(client, name, anyQos(name))
    await client.endAsync(Math.random() < 0.5)
  }

const subscriptions =
  (filterOf: (name: string) => string): Scenario =>
  async (app) => {
    const client = await connect(app, app.id, lasting)
    return async (name) => {
      await sendToSelf(client, `${name}/a`, anyQos(name), filterOf(name))
      await client.unsubscribeAsync(filterOf(name))
    }
  }

export const mqtt: Scenarios = {
  'mqtt-connections': connections({}),
  'mqtt-websockets': connections({ protocol: 'ws', path: '/ws', protocolVersion: 4 }),
  'mqtt-expiry': connections({ ...lasting, properties: { sessionExpiryInterval: 1 } }),
  'mqtt-sessions': (app) => async (name) => {
    const will = {
      topic: name,
      payload: Buffer.from(name),
      properties: { willDelayInterval: 3600 },
    }
    const first = await connect(app, name, { ...lasting, will })
    await sendToSelf(first, name, 2)
    await first.endAsync(true)
    await connect(app, name, lasting)
    await (await connect(app, name)).endAsync()
  },
  'mqtt-reconnects': (app) => async (name) => {
    const client = await connect(app, app.id, lasting)
    await sendToSelf(client, app.id, anyQos(name))
    await client.endAsync(Math.random() < 0.5)
  },
  'mqtt-subscriptions': subscriptions((name) => `${name}/+`),
  'mqtt-shared': subscriptions((name) => `$share/${name}/${name}/#`),
  'mqtt-retained': async (app) => {
    const client = await connect(app, app.id)
    return async (name) => {
      await client.publishAsync(name, 'payload', { qos: 1, retain: true })
      await Promise.all([nextMessage(client), client.subscribeAsync(name, { qos: 1 })])
      await client.unsubscribeAsync(name)
      await client.publishAsync(name, '', { qos: 1, retain: true })
    }
  },
}
