// An old broker and a new one, between which a test moves a vhost of its own.

import type { ConfirmChannel, Options } from 'amqplib'
import { afterAll, beforeAll, describe, expect, onTestFinished } from 'vitest'
import { findRabbitmq, startRabbitmq } from '../../../bench/peers/rabbitmq.ts'
import { addVhost } from '../../support/api-accounts.ts'
import type { Broker } from '../../support/broker.ts'
import { startWarren } from '../../support/broker.ts'
import { Clients } from '../../support/clients.ts'
import type { ApiAnswer } from '../../support/http-api.ts'
import { HttpApi } from '../../support/http-api.ts'
import { isNightly } from '../../support/nightly.ts'
import { PATIENCE_MS } from '../../support/wait.ts'

export interface Brokers {
  readonly old: Broker
  readonly fresh: Broker
  readonly isRabbitmq: boolean
}

const listen = ['http', 'mqtt', 'stream']

export async function startOldRabbitmq(): Promise<Broker & { restart(): Promise<unknown> }> {
  const installation = findRabbitmq(process.env)
  if (installation === undefined) throw new Error('no RabbitMQ: see bench/peers/rabbitmq.ts')
  const peer = await startRabbitmq(installation, true)
  const { managementPort, mqttPort, port, streamPort } = peer.target
  const ports: Record<string, number | undefined> = {
    http: managementPort,
    mqtt: mqttPort,
    stream: streamPort,
  }
  const portOf = (protocol: string) => ports[protocol]
  return {
    host: '127.0.0.1',
    port,
    portOf,
    stop: () => peer.stop(),
    restart: () => peer.restart(),
  } as never
}

/** Runs the tests from another Warren, and at night from RabbitMQ too. The new broker has two shards. */
export function describeMoves(title: string, tests: (brokers: () => Brokers) => void): void {
  for (const isRabbitmq of [false, true]) {
    describe.runIf(isNightly || !isRabbitmq)(
      `${title} from ${isRabbitmq ? 'RabbitMQ' : 'Warren'}`,
      () => {
        let brokers: Brokers
        beforeAll(async () => {
          const [old, fresh] = await Promise.all([
            isRabbitmq ? startOldRabbitmq() : startWarren({ listen }),
            startWarren({ listen, settings: ['shards=2', `mqtt.login_timeout=${PATIENCE_MS}`] }),
          ])
          brokers = { old, fresh, isRabbitmq }
        })
        afterAll(() => Promise.all([brokers?.old.stop(), brokers?.fresh.stop()]))
        tests(() => brokers)
      },
    )
  }
}

/** The vhost on one of the brokers. */
export class Side {
  readonly broker: Broker
  readonly api: HttpApi
  readonly vhost: string
  private readonly clients: Clients
  private readonly closers: (() => Promise<unknown>)[] = []

  constructor(broker: Broker, vhost: string) {
    this.broker = broker
    this.api = new HttpApi(broker)
    this.vhost = vhost
    this.clients = new Clients(broker)
    onTestFinished(() => this.disconnect())
  }

  /** Each has a connection of its own. */
  async channel(): Promise<ConfirmChannel> {
    const connection = await this.clients.connect({ vhost: this.vhost })
    const channel = await this.clients.confirmChannel(connection)
    // RabbitMQ may drop the last acknowledgements of a channel that is closed with its connection.
    this.closers.push(() => channel.close().finally(() => connection.close()))
    return channel
  }

  async disconnect(): Promise<void> {
    await Promise.allSettled(this.closers.splice(0).map((close) => close()))
  }

  async names(kind: 'queues' | 'exchanges'): Promise<string[]> {
    const { body } = await this.api.get(`/${kind}/${this.vhost}`)
    return (body as { name: string }[])
      .map(({ name }) => name)
      .filter((name) => kind === 'queues' || !/^(amq\.|$)/.test(name))
  }
}

export class Move {
  readonly old: Side
  /** It has the vhost only after `start`. */
  readonly fresh: Side

  private constructor({ fresh, old }: Brokers, vhost: string) {
    this.old = new Side(old, vhost)
    this.fresh = new Side(fresh, vhost)
  }

  static async between(brokers: Brokers): Promise<Move> {
    const move = new Move(brokers, await addVhost(new Clients(brokers.old)))
    // A node has one migration at a time, so a test that fails must not leave its own to the next.
    onTestFinished(async () => {
      if ((await move.fresh.api.post('/migration/abandon')).status === 200)
        await move.reach('finished')
    })
    return move
  }

  /** The body of a request for a plan, or for the start. */
  request(): object {
    const { broker, vhost } = this.old
    return { from: `http://guest:guest@127.0.0.1:${broker.portOf('http')}`, vhosts: [vhost] }
  }

  async start(): Promise<void> {
    expect(await this.fresh.api.post('/migration/start', this.request())).toMatchObject({
      body: { phase: 'joined' },
    })
  }

  /** Closes the channels on the old broker, and finishes. Gives the last status. */
  async finish(): Promise<ApiAnswer['body']> {
    await this.old.disconnect()
    await this.take('finish')
    return this.reach('finished')
  }

  /** Closes the channels on the new broker, and goes back. Gives the last status. */
  async undo(): Promise<ApiAnswer['body']> {
    await this.fresh.disconnect()
    await this.take('undo')
    return this.reach('undone')
  }

  /** A broker may still list a connection that was just closed. */
  async take(step: 'finish' | 'undo'): Promise<void> {
    await expect
      .poll(() => this.fresh.api.post(`/migration/${step}`))
      .toMatchObject({ status: 200 })
  }

  async status(): Promise<ApiAnswer['body']> {
    return (await this.fresh.api.get('/migration')).body
  }

  async reach(phase: string): Promise<ApiAnswer['body']> {
    await expect.poll(() => this.status()).toMatchObject({ phase })
    return this.status()
  }
}

/** Publishes persistent messages, and waits for their confirms. */
export async function publish(
  channel: ConfirmChannel,
  exchange: string,
  key: string,
  bodies: readonly string[],
  options: Options.Publish = {},
): Promise<void> {
  for (const body of bodies)
    channel.publish(exchange, key, Buffer.from(body), { persistent: true, ...options })
  await channel.waitForConfirms()
}
