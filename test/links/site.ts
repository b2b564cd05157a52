// A vhost of a broker as one side of a link, with what tests do there. It is deleted after the test.

import type { ConfirmChannel, ConsumeMessage, Options } from 'amqplib'
import { expect, onTestFinished } from 'vitest'
import { addVhost } from '../support/api-accounts.ts'
import type { Broker } from '../support/broker.ts'
import { Clients, consume } from '../support/clients.ts'
import type { ApiAnswer } from '../support/http-api.ts'
import { HttpApi } from '../support/http-api.ts'
import { eventually } from '../support/wait.ts'

type Json = ApiAnswer['body']

export class Site {
  readonly clients: Clients
  readonly api: HttpApi
  readonly vhost: string
  readonly channel: ConfirmChannel
  /** How links reach it over the network, how they show that, and how the broker's own links reach it. */
  readonly uri: string
  readonly shownUri: string
  readonly localUri: string

  private constructor(clients: Clients, vhost: string, channel: ConfirmChannel) {
    this.clients = clients
    this.api = new HttpApi(clients.broker)
    this.vhost = vhost
    this.channel = channel
    this.uri = clients.url({ vhost })
    this.shownUri = this.uri.replace('guest:guest@', '')
    this.localUri = `amqp:///${vhost}`
  }

  static async on(broker: Broker): Promise<Site> {
    const clients = new Clients(broker)
    const vhost = await addVhost(clients)
    const connection = await clients.connect({ vhost })
    onTestFinished(() => connection.close().catch(() => undefined))
    return new Site(clients, vhost, await clients.confirmChannel(connection))
  }

  /** The keys of a shovel for one of its ends at a queue of this site. `here`: without a socket. */
  end(side: 'src' | 'dest', protocol: 'here' | 'amqp091' | 'amqp10', queue: string): Json {
    if (protocol !== 'amqp10') {
      const uri = protocol === 'here' ? this.localUri : this.uri
      return { [`${side}-uri`]: uri, [`${side}-queue`]: queue }
    }
    return {
      [`${side}-protocol`]: protocol,
      [`${side}-uri`]: this.uri.replace(/[^/]*$/, '?hostname=vhost:$&'),
      [`${side}-address`]: `/queues/${queue}`,
    }
  }

  async set(component: string, name: string, value: unknown): Promise<void> {
    const { body } = await this.api.put(`/parameters/${component}/${this.vhost}/${name}`, { value })
    expect(body).toBeUndefined()
  }

  async setPolicy(pattern: string, definition: object): Promise<void> {
    const { body } = await this.api.put(`/policies/${this.vhost}/links`, { pattern, definition })
    expect(body).toBeUndefined()
  }

  /** Waits until the status of the vhost's shovels, or federation links, is like this. */
  async status(
    kind: 'shovels' | 'federation-links' | 'mqtt-bridges',
    ...like: object[]
  ): Promise<Json[]> {
    let list: Json[] = []
    const read = async (): Promise<Json[]> => {
      list = (await this.api.get(`/${kind}/${this.vhost}`)).body
      return list
    }
    await expect.poll(read, { interval: 25 }).toMatchObject(like)
    return list
  }

  async publish(
    exchange: string,
    key: string,
    bodies: readonly (string | Buffer)[],
    options: Options.Publish = {},
  ): Promise<void> {
    for (const body of bodies) this.channel.publish(exchange, key, Buffer.from(body), options)
    await this.channel.waitForConfirms()
  }

  /** Declares a durable queue with these messages. */
  async fill(
    queue: string,
    bodies: readonly (string | Buffer)[] = [],
    options: Options.Publish = {},
  ): Promise<void> {
    await this.channel.assertQueue(queue)
    await this.publish('', queue, bodies, options)
  }

  /** Consumes until at least so many messages have come. */
  async take(queue: string, count: number): Promise<ConsumeMessage[]> {
    const { consumerTag, messages } = await consume(this.channel, queue, { noAck: true })
    await eventually(`${count} messages in ${queue}`, () => messages.length >= count)
    await this.channel.cancel(consumerTag)
    return messages
  }

  async texts(queue: string, count: number): Promise<string[]> {
    return (await this.take(queue, count)).map(({ content }) => content.toString())
  }

  async length(queue: string): Promise<number> {
    return (await this.channel.checkQueue(queue)).messageCount
  }

  /** Waits until the bindings from an exchange have these keys. */
  async bindingKeys(exchange: string, keys: readonly string[]): Promise<void> {
    const read = async (): Promise<unknown> => {
      const { body } = await this.api.get(`/exchanges/${this.vhost}/${exchange}/bindings/source`)
      return body.map?.((binding: Json) => binding.routing_key).sort()
    }
    await expect.poll(read, { interval: 25 }).toEqual(keys)
  }
}

export function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, i) => String(i))
}
