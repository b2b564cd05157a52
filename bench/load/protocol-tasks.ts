/** One publisher and one consumer with the usual JavaScript library of each other protocol. */

import { once } from 'node:events'
import { promisify } from 'node:util'
import { Client as StompClient } from '@stomp/stompjs'
import { connectAsync } from 'mqtt'
import rhea from 'rhea'
import stompit from 'stompit'
import { streams } from '../../test/support/stream-library.ts'
import { makeBody } from './bodies.ts'
import type { Task, Work } from './library-task.ts'
import { Lead } from './library-task.ts'

const batch = 100
const aheadMax = 500
const acknowledging = { ack: 'client-individual', 'prefetch-count': '200' }
const persistent = { persistent: 'true' }

/** Sends batches until the time is over, and waits for the last message. */
async function sendBatches(work: Work, leads: readonly Lead[], send: () => unknown): Promise<void> {
  while (work.running) {
    for (const lead of leads) lead.sent(batch)
    await Promise.all(Array.from({ length: batch }, send))
    for (const lead of leads) await lead.atMost(aheadMax)
  }
  for (const lead of leads) await lead.atMost(0)
}

function counter(work: Work, lead: Lead): () => void {
  return () => {
    work.rounds++
    lead.received()
  }
}

const mqtt: Task = async (options, _, work) => {
  const { host, mqttPort, password, run, size, user, web, webMqttPort } = options
  const url = web ? `ws://${host}:${webMqttPort}/ws` : `mqtt://${host}:${mqttPort}`
  const open = (clientId: string): ReturnType<typeof connectAsync> =>
    connectAsync(url, { username: user, password, clientId, reconnectPeriod: 0 })
  const [publisher, subscriber] = [await open(`${run}-out`), await open(`${run}-in`)]
  const [lead, body, topic] = [new Lead(), makeBody('json', size), run.replaceAll('.', '/')]
  await subscriber.on('message', counter(work, lead)).subscribeAsync(topic, { qos: 1 })
  return async () => {
    await sendBatches(work, [lead], () => publisher.publishAsync(topic, body, { qos: 1 }))
    await Promise.all([publisher.endAsync(), subscriber.endAsync()])
  }
}

const amqp10: Task = async ({ host, password, port, run, size, user }, connection, work) => {
  const channel = await connection.createChannel()
  await channel.assertQueue(run)
  const open = (): rhea.Connection =>
    rhea.create_container().connect({ host, port, username: user, password, reconnect: false })
  const [publishing, consuming] = [open(), open()]
  const [lead, address] = [new Lead(), `/queues/${run}`]
  consuming
    .open_receiver({ source: address, credit_window: 200 })
    .on('message', counter(work, lead))
  const sender = publishing.open_sender(address)
  await once(sender, 'sendable')
  const body = rhea.message.data_section(makeBody('json', size))
  // A message can be delivered before it is synced and accepted, and rhea keeps only so many that are not.
  const unaccepted = new Lead()
  sender.on('accepted', () => unaccepted.received())
  return async () => {
    await sendBatches(work, [lead, unaccepted], () => sender.send({ body, durable: true }))
    for (const each of [publishing, consuming]) each.close()
    await channel.deleteQueue(run)
  }
}

const webStomp: Task = async (options, connection, work) => {
  const { host, password, run, size, user, webStompPort } = options
  const open = (): Promise<StompClient> =>
    new Promise((resolve) => {
      const client = new StompClient({
        brokerURL: `ws://${host}:${webStompPort}/ws`,
        connectHeaders: { login: user, passcode: password, host: options.vhost },
        onConnect: () => resolve(client),
      })
      client.activate()
    })
  const channel = await connection.createChannel()
  await channel.assertQueue(run)
  const [publisher, subscriber] = [await open(), await open()]
  const [lead, destination] = [new Lead(), `/amq/queue/${run}`]
  const body = makeBody('json', size).toString()
  const count = counter(work, lead)
  subscriber.subscribe(
    destination,
    (message) => {
      message.ack()
      count()
    },
    acknowledging,
  )
  return async () => {
    await sendBatches(work, [lead], () =>
      publisher.publish({ destination, body, headers: persistent }),
    )
    await Promise.all([publisher.deactivate(), subscriber.deactivate()])
    await channel.deleteQueue(run)
  }
}

const stomp: Task = async (options, connection, work) => {
  const { host, password, run, size, stompPort: port, user, vhost } = options
  const connectHeaders = { login: user, passcode: password, host: vhost }
  const open = (): Promise<stompit.Client> =>
    promisify(stompit.connect)({ host, port, connectHeaders })
  const channel = await connection.createChannel()
  await channel.assertQueue(run)
  const [publisher, subscriber] = [await open(), await open()]
  const [lead, destination, body] = [new Lead(), `/amq/queue/${run}`, makeBody('json', size)]
  const count = counter(work, lead)
  subscriber.subscribe({ destination, ...acknowledging }, (error, message) => {
    if (error) throw error
    message.readString('utf8', () => {
      subscriber.ack(message)
      count()
    })
  })
  return async () => {
    await sendBatches(work, [lead], () => publisher.send({ destination, ...persistent }).end(body))
    for (const each of [publisher, subscriber]) await promisify(each.disconnect).call(each)
    await channel.deleteQueue(run)
  }
}

const stream: Task = async (options, _, work) => {
  const { host, password, run: name, size, streamPort: port, user, vhost } = options
  // RabbitMQ would send the client to the name of the machine.
  const addressResolver = { enabled: true, endpoint: { host, port } } as const
  const login = { username: user, password, vhost }
  const client = await streams.connect({ hostname: host, port, ...login, addressResolver })
  await client.createStream({ stream: name })
  const [lead, body] = [new Lead(), makeBody('json', size)]
  const offset = streams.Offset.first()
  await client.declareConsumer({ stream: name, offset }, counter(work, lead))
  const publisher = await client.declarePublisher({ stream: name })
  return async () => {
    await sendBatches(work, [lead], () => publisher.send(body))
    await client.deleteStream({ stream: name })
  }
}

export const protocolTasks: Readonly<Record<string, Task>> = {
  'library-mqtt': mqtt,
  'library-amqp10': amqp10,
  'library-stomp': (options, ...rest) => (options.web ? webStomp : stomp)(options, ...rest),
  'library-stream': stream,
}
