// One client for each protocol that publishes to `amq.topic` or to a stream, and reports what the broker has confirmed.

import { once } from 'node:events'
import { connect as connectSocket } from 'node:net'
import { addAbortSignal } from 'node:stream'
import type { ChannelModel } from 'amqplib'
import { connect } from 'amqplib'
import mqtt from 'mqtt'
import rhea from 'rhea'
import stompit from 'stompit'
import { connectRhea } from '../support/rhea-client.ts'
import { Command, oneMessage, StreamPeer, text, u8 } from '../support/stream-peer.ts'
import type { TestNode } from './cluster.ts'

export const routingKey = 'load'
/** It leads to classic queues only. A message that also goes to a quorum queue is stored for all its queues. */
export const transientKey = 'transient'

/** The publisher of a message and its place, as `bodyOf` has written them. */
export const idOf = (body: Buffer): string => body.toString('latin1', 0, 80).split(':', 2).join(':')

export type Publish = (body: Buffer, onConfirm: () => void) => void

/** The client aborts `life` when its connection ends, and drops the connection when `life` is aborted. */
export type OpenPublisher = (node: TestNode, life: AbortController) => Promise<Publish>

export async function connectAmqp(url: string, life: AbortController): Promise<ChannelModel> {
  const options = { signal: life.signal, noDelay: true }
  const connection = await connect(url, options)
  connection.on('error', () => {}).on('close', () => life.abort())
  return connection
}

export function connectAmqp10({ host, ports }: TestNode, life: AbortController): rhea.Connection {
  const connection = connectRhea({ host, port: ports.amqp })
  for (const event of ['error', 'disconnected', 'connection_close'])
    connection.container.on(event, () => life.abort())
  life.signal.addEventListener('abort', () => connection['socket']?.destroy())
  return connection
}

export async function connectMqtt(
  { host, ports }: TestNode,
  life: AbortController,
  options: mqtt.IClientOptions = {},
  onMessage: mqtt.OnMessageCallback = () => {},
): Promise<mqtt.MqttClient> {
  const login = { username: 'guest', password: 'guest' }
  const client = mqtt.connect({ host, port: ports.mqtt, ...login, reconnectPeriod: 0, ...options })
  client.on('error', () => {}).on('close', () => life.abort())
  client.on('message', onMessage)
  life.signal.addEventListener('abort', () => client.end(true))
  await new Promise((resolve, reject) => {
    const onClose = () =>
      reject(new Error(`MQTT on ${host}:${ports.mqtt} has closed before CONNACK`))
    client.once('connect', resolve).once('close', onClose)
  })
  return client
}

/** The options of an MQTT client whose session outlasts its connection. */
export function storedSession(clientId: string): mqtt.IClientOptions {
  return { protocolVersion: 5, clientId, clean: false, properties: { sessionExpiryInterval: 3600 } }
}

export function connectStomp(
  { host, ports }: { host: string; ports: { stomp: number } },
  life: AbortController,
): Promise<stompit.Client> {
  const address = { host, port: ports.stomp, signal: life.signal }
  const options = {
    connectHeaders: { host: '/', login: 'guest', passcode: 'guest' },
    connect: (_: unknown, onConnect: () => void) =>
      connectSocket(address, onConnect)
        .on('error', () => {})
        .on('close', () => life.abort()),
  }
  return new Promise((resolve, reject) => {
    stompit.connect(options, (error, client) => {
      if (error) return reject(error)
      client.on('error', () => life.abort())
      // The library's own handler throws where nobody can catch it.
      client.setCommandHandler('ERROR', () => life.abort())
      resolve(client)
    })
  })
}

export async function connectStream(
  { host, ports }: TestNode,
  life: AbortController,
): Promise<StreamPeer> {
  const peer = await StreamPeer.login(ports.stream, 'guest', 0, 'guest', host)
  addAbortSignal(life.signal, peer.socket).on('close', () => life.abort())
  return peer
}

/** The protocols in which a client says whether a message is persistent. */
function publishersOf(persistent: boolean): Record<string, OpenPublisher> {
  const key = persistent ? routingKey : transientKey
  return {
    amqp091: async ({ url }, life) => {
      const channel = await (await connectAmqp(url, life)).createConfirmChannel()
      channel.on('error', () => life.abort())
      return (body, onConfirm) => {
        channel.publish('amq.topic', key, body, { persistent }, (error) =>
          error ? life.abort() : onConfirm(),
        )
      }
    },
    amqp10: async (node, life) => {
      const connection = connectAmqp10(node, life)
      const sender = connection.open_sender(`/exchanges/amq.topic/${key}`)
      const waiting = new WeakMap<object, () => void>()
      sender.on('accepted', ({ delivery }) => waiting.get(delivery)?.())
      sender.on('sender_error', () => life.abort())
      await once(sender, 'sendable', life)
      return (body, onConfirm) => {
        waiting.set(
          sender.send({ durable: persistent, body: rhea.message.data_section(body) }),
          onConfirm,
        )
      }
    },
    stomp: async (node, life) => {
      const client = await connectStomp(node, life)
      const headers = { destination: `/topic/${key}`, persistent: String(persistent) }
      return (body, onReceipt) =>
        client
          .send({ ...headers }, { onReceipt })
          .on('error', () => {})
          .end(body)
    },
  }
}

export const transientPublishers: Readonly<Record<string, OpenPublisher>> = publishersOf(false)

export const publishers: Readonly<Record<string, OpenPublisher>> = {
  ...publishersOf(true),
  mqtt: async (node, life) => {
    const client = await connectMqtt(node, life)
    return (body, onConfirm) => {
      client.publish(routingKey, body, { qos: 1 }, (error) => (error ? life.abort() : onConfirm()))
    }
  },
  stream: async (node, life) => {
    const peer = await connectStream(node, life)
    await peer.call(Command.declarePublisher, u8(1), text(''), text('log'))
    const waiting: (() => void)[] = []
    peer.socket.on('data', () => {
      for (const { key, body } of peer.frames.splice(0)) {
        if (key !== Command.confirm) return life.abort()
        for (let at = 9; at < body.length; at += 8) waiting[body.readUInt32BE(at)]?.()
      }
    })
    return (body, onConfirm) =>
      peer.send(Command.publish, oneMessage(1, waiting.push(onConfirm) - 1, String(body)))
  },
}
