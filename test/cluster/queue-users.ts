// Each way in which a client uses a queue by its name. The queue has the one message `hello`, and is empty afterwards.

import { once } from 'node:events'
import { expect } from 'vitest'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import type { TestCluster, TestNode } from './cluster.ts'
import { connectAmqp, connectStomp } from './publishers.ts'

interface Use {
  readonly cluster: TestCluster
  readonly node: TestNode
  readonly life: AbortController
  readonly queue: string
}

export const queueUsers: Readonly<Record<string, (use: Use) => Promise<void>>> = {
  'basic.consume': async ({ cluster, node, life, queue }) => {
    const channel = await (await connectAmqp(node.url, life)).createChannel()
    const got: string[] = []
    const { consumerTag } = await channel.consume(queue, (each) => got.push(`${each?.content}`))
    await cluster.until('it is delivered', () => got.includes('hello'))
    channel.ackAll()
    await channel.cancel(consumerTag)
    expect((await channel.checkQueue(queue)).consumerCount).toBe(0)
  },
  'basic.get': async ({ node, life, queue }) => {
    const channel = await (await connectAmqp(node.url, life)).createChannel()
    const message = await channel.get(queue, { noAck: true })
    expect(message).toMatchObject({ content: Buffer.from('hello') })
  },
  'queue.purge': async ({ node, life, queue }) => {
    const channel = await (await connectAmqp(node.url, life)).createConfirmChannel()
    channel.sendToQueue(queue, Buffer.from('on a detour'))
    expect(await channel.purgeQueue(queue)).toEqual({ messageCount: 2 })
  },
  'AMQP 1.0': async ({ node: { host, ports }, life, queue }) => {
    const connection = connectRhea({ host, port: ports.amqp })
    connection.on('disconnected', () => {})
    life.signal.addEventListener('abort', () => discardRhea(connection))
    const [{ message }] = await once(connection.open_receiver(`/queues/${queue}`), 'message')
    expect(String(message.body.content)).toBe('hello')
  },
  STOMP: async ({ node, life, queue }) => {
    const client = await connectStomp(node, life)
    const body = await new Promise((resolve) =>
      client.subscribe({ destination: `/amq/queue/${queue}` }, (_, message) =>
        message?.readString('utf8', (_, text) => resolve(text)),
      ),
    )
    expect(body).toBe('hello')
  },
  HTTP: async ({ node, queue }) => {
    const body = { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto' }
    const answer = await node.api(`/queues/%2F/${queue}/get`, 'POST', body)
    expect(await answer.json()).toMatchObject([{ payload: 'hello' }])
  },
  'a shovel': async ({ node, queue }) => {
    const value = {
      'src-uri': 'amqp://',
      'src-queue': queue,
      'src-predeclared': true,
      'src-delete-after': 1,
      'dest-uri': 'amqp://',
      'dest-exchange': 'amq.fanout',
    }
    const answer = await node.api(`/parameters/shovel/%2F/${queue}`, 'PUT', { value })
    expect(answer.status).toBe(201)
  },
}
