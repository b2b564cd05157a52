// One embedded broker for the tests of a file, and clients of it.

import type { ChannelModel, ConfirmChannel, Options } from 'amqplib'
import { connect } from 'amqplib'
import type { IClientOptions, MqttClient } from 'mqtt'
import { connectAsync } from 'mqtt'
import { afterAll, afterEach } from 'vitest'
import type { Broker, BrokerOptions, Message } from '../../core/embedded/api.ts'
import { createBroker } from '../support/embedded.ts'

export async function brokerForFile(options: BrokerOptions = {}): Promise<Broker> {
  const broker = await createBroker(options)
  afterEach(broker.reset)
  afterAll(broker.close)
  return broker
}

export interface AmqpClient {
  readonly connection: ChannelModel
  readonly channel: ConfirmChannel
  /** The messages of the errors with which the channel or the connection has ended. */
  readonly errors: string[]
  /** What the publisher has heard, as `ack a` or `nack b`. */
  readonly confirms: string[]
  send(queue: string, body: string, options?: Options.Publish): void
  /** The returned list grows with each delivery. */
  consume(queue: string, options?: Options.Consume): Promise<string[]>
}

export async function amqpClient(url: string, ...queues: string[]): Promise<AmqpClient> {
  const connection = await connect(url)
  const channel = await connection.createConfirmChannel()
  const [errors, confirms]: [string[], string[]] = [[], []]
  connection.on('error', (error) => errors.push(error.message))
  channel.on('error', (error) => errors.push(error.message))
  for (const queue of queues) await channel.assertQueue(queue)
  return {
    connection,
    channel,
    errors,
    confirms,
    send: (queue, body, options = {}) => {
      channel.sendToQueue(queue, Buffer.from(body), options, (error) =>
        confirms.push(`${error ? 'nack' : 'ack'} ${body}`),
      )
    },
    consume: async (queue, options = { noAck: true }) => {
      const got: string[] = []
      await channel.consume(queue, (message) => got.push(String(message?.content)), options)
      return got
    },
  }
}

export function mqttClient(url: string, options: IClientOptions = {}): Promise<MqttClient> {
  return connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0, ...options })
}

export function bodies(messages: readonly Message[]): unknown[] {
  return messages.map(({ body }) => body)
}
