// What all scenarios of the soak test have in common.

import assert from 'node:assert'
import type { ChannelModel, ConfirmChannel, ConsumeMessage, Options } from 'amqplib'
import { connect } from 'amqplib'
import type { IdentityProvider } from '../../bench/logins/identity-provider.ts'
import type { Broker } from '../support/broker.ts'
import type { ApiAnswer } from '../support/http-api.ts'
import { HttpApi } from '../support/http-api.ts'

/** Does something under a name that was never used before, and removes all that it has created. */
export type Cycle = (name: string) => Promise<unknown>

/** Prepares what one application keeps during all its cycles. */
export interface Scenario {
  (app: Application): Cycle | Promise<Cycle>
  /** With few, a cache that each connection has is full sooner. */
  readonly applications?: number
}

export const alone = (scenario: Scenario): Scenario => Object.assign(scenario, { applications: 1 })

export type Scenarios = Readonly<Record<string, Scenario>>

/** With small messages, it would take very many cycles until the log begins to reuse its files. */
export const body: Buffer = Buffer.alloc(20_000)

/** One of the applications that repeat a cycle side by side. */
export class Application {
  /** The name for what it keeps, such as its queue. */
  readonly id: string
  readonly broker: Broker
  readonly provider: IdentityProvider
  connection!: ChannelModel
  channel!: ConfirmChannel

  constructor(id: string, broker: Broker, provider: IdentityProvider) {
    this.id = id
    this.broker = broker
    this.provider = provider
  }

  async start(): Promise<this> {
    this.connection = await this.connect()
    this.channel = await this.connection.createConfirmChannel()
    return this
  }

  async connect(login: Options.Connect = {}, socketOptions: object = {}): Promise<ChannelModel> {
    const { host, port } = this.broker
    const connection = await connect(
      { hostname: host, port, ...login },
      { noDelay: true, ...socketOptions },
    )
    return connection.on('error', () => {})
  }

  async declare(queue: string, args: object = {}): Promise<void> {
    await this.channel.assertQueue(queue, { arguments: args })
  }

  async publish(exchange: string, key: string, options: Options.Publish = {}): Promise<void> {
    this.channel.publish(exchange, key, body, { persistent: true, ...options })
    await this.channel.waitForConfirms()
  }

  /** Consumes until a message comes, which it does not settle. */
  async receive(
    queue: string,
    options: Options.Consume = {},
    channel: ConfirmChannel = this.channel,
  ): Promise<ConsumeMessage> {
    const message = await new Promise<ConsumeMessage>((resolve, reject) => {
      channel.consume(queue, (each) => each && resolve(each), options).catch(reject)
    })
    await channel.cancel(message.fields.consumerTag)
    return message
  }

  async acknowledge(queue: string, options: Options.Consume = {}): Promise<void> {
    this.channel.ack(await this.receive(queue, options))
  }

  /** A request to the HTTP API that has to succeed. */
  async http(method: string, path: string, body?: object): Promise<ApiAnswer> {
    const answer = await new HttpApi(this.broker).send(method, path, body)
    assert(
      answer.status < 300,
      `${method} ${path}: ${answer.status} ${JSON.stringify(answer.body)}`,
    )
    return answer
  }
}
