// Applications as teams have them, which can be pointed at another broker and come back after a crash.

import { once } from 'node:events'
import type { ConfirmChannel, ConsumeMessage } from 'amqplib'
import { connect } from 'amqplib'
import mqtt from 'mqtt'
import type { Consumer } from 'rabbitmq-stream-js-client'
import { streams } from '../../support/stream-library.ts'
import { pause } from '../../support/wait.ts'

/** Where a broker listens now. */
export type Ports = () => Readonly<Record<'amqp' | 'http' | 'mqtt' | 'stream', number>>

/** One connection's life. It ends in order when `ended` resolves, or throws. */
type Session = (ports: Ports, ended: Promise<unknown>) => Promise<void>

const reconnectMs = 100

export class App {
  readonly name: string
  /** Why it has last had to connect again. */
  lastError: unknown
  private readonly session: Session
  private running: { readonly end: AbortController; readonly done: Promise<void> } | undefined

  constructor(name: string, session: Session) {
    this.name = name
    this.session = session
  }

  async runAt(ports: Ports): Promise<void> {
    await this.stop()
    const end = new AbortController()
    const ended = once(end.signal, 'abort')
    const loop = async (): Promise<void> => {
      while (!end.signal.aborted) {
        await this.session(ports, ended).catch((error) => {
          this.lastError = error
          return pause(reconnectMs)
        })
      }
    }
    this.running = { end, done: loop() }
  }

  async stop(): Promise<void> {
    this.running?.end.abort()
    await this.running?.done
  }
}

export function amqpApp(
  name: string,
  vhost: string,
  work: (channel: ConfirmChannel, isOver: () => boolean) => Promise<unknown>,
): App {
  return new App(name, async (ports, ended) => {
    const connection = await connect({ hostname: '127.0.0.1', port: ports().amqp, vhost })
    connection.on('error', () => undefined)
    let isOver = false
    void ended.then(() => (isOver = true))
    const broken = new Promise((_, reject) =>
      connection.on('close', () => reject(new Error('closed'))),
    )
    const run = async (): Promise<void> => {
      const channel = await connection.createConfirmChannel()
      channel.on('error', () => void connection.close().catch(() => undefined))
      await work(channel, () => isOver)
      await ended
      await channel.close()
    }
    await Promise.race([run(), broken]).finally(() =>
      Promise.race([connection.close(), broken]).catch(() => undefined),
    )
  })
}

export function confirmed(
  channel: ConfirmChannel,
  exchange: string,
  key: string,
  body: string,
): Promise<void> {
  return new Promise((resolve, reject) => {
    channel.publish(exchange, key, Buffer.from(body), { persistent: true }, (error) =>
      error ? reject(error) : resolve(),
    )
  })
}

/** `handle` says whether the message is acknowledged, or rejected. */
export function consumerApp(
  vhost: string,
  queue: string,
  handle: (message: ConsumeMessage, channel: ConfirmChannel) => boolean | Promise<boolean>,
): App {
  return amqpApp(`the consumer of ${queue} in ${vhost}`, vhost, async (channel) => {
    await channel.prefetch(50)
    const settle = async (message: ConsumeMessage): Promise<void> => {
      if (await handle(message, channel)) channel.ack(message)
      else channel.reject(message, false)
    }
    await channel.consume(queue, (message) => message && settle(message).catch(() => undefined))
  })
}

/** It stores the offset of each message that it has handled, and goes on behind that. */
export function streamReader(
  vhost: string,
  stream: string,
  handle: (body: string, offset: number) => void,
): App {
  return new App(`the reader of ${stream} in ${vhost}`, async (ports, ended) => {
    const broken = Promise.withResolvers<never>()
    const endpoint = { host: '127.0.0.1', port: ports().stream }
    const read = async (): Promise<void> => {
      const client = await streams.connect({
        hostname: endpoint.host,
        port: endpoint.port,
        username: 'guest',
        password: 'guest',
        vhost,
        addressResolver: { enabled: true, endpoint },
        listeners: { connection_closed: () => broken.reject(new Error('closed')) },
      })
      try {
        const reference = 'reader'
        const declared = Promise.withResolvers<Consumer>()
        const stored = await client.queryOffset({ stream, reference }).catch(() => undefined)
        const offset =
          stored === undefined ? streams.Offset.first() : streams.Offset.offset(stored + 1n)
        const consumer = await client.declareConsumer(
          { stream, offset, consumerRef: reference },
          ({ content, offset: offsetValue = 0n }) => {
            handle(content.toString(), Number(offsetValue))
            if (offsetValue % 10n === 0n)
              declared.promise.then((it) => it.storeOffset(offsetValue)).catch(broken.reject)
          },
        )
        declared.resolve(consumer)
        await ended
      } finally {
        await client.close()
      }
    }
    await Promise.race([read(), broken.promise])
  })
}

/** A device with a persistent session. It subscribes only at its very first connection. */
export function device(
  vhost: string,
  clientId: string,
  topic: string,
  handle: (body: string) => void,
): App & { hasSubscribed?: true } {
  const app: ReturnType<typeof device> = new App(`the device ${clientId}`, async (ports, ended) => {
    const login = { clientId, username: `${vhost}:guest`, password: 'guest' }
    const client = mqtt.connect(`mqtt://127.0.0.1:${ports().mqtt}`, {
      ...login,
      clean: false,
      reconnectPeriod: 0,
    })
    client.on('error', () => undefined)
    client.on('message', (_, payload) => handle(payload.toString()))
    const broken = new Promise((_, reject) => client.on('close', () => reject(new Error('closed'))))
    const run = async (): Promise<void> => {
      if (app.hasSubscribed === undefined) await client.subscribeAsync(topic, { qos: 1 })
      app.hasSubscribed = true
      await ended
      await client.endAsync()
    }
    await Promise.race([run(), broken]).finally(() => client.end(true))
  })
  return app
}
