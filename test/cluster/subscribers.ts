// Clients whose queue or position lives only as long as their connection. Whatever happens to the leader, one that
// stays connected must not miss a message. Each reports what it finds wrong.

import { once } from 'node:events'
import { crc32 } from 'node:zlib'
import type { MqttClient, Packet } from 'mqtt'
import mqtt from 'mqtt'
import { clusterLeaders } from '../support/broker.ts'
import { describePacket } from '../support/qos2-session.ts'
import { Command, text, u8, u16, u32 } from '../support/stream-peer.ts'
import { pause } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'
import { connectAmqp, connectMqtt, connectStream, idOf, routingKey } from './publishers.ts'

type Report = (problem: string) => void
type Subscriber = (
  node: TestNode,
  life: AbortController,
  report: Report,
  onMessage: () => void,
) => Promise<unknown>

/** Messages may come again, but each new one has to be the next of its publisher. */
function gapFinder(report: Report): (body: Buffer) => void {
  const lastPlaces = new Map<string, number>()
  return (body) => {
    const [publisher = '', digits] = idOf(body).split(':')
    const [place, last] = [Number(digits), lastPlaces.get(publisher)]
    if (last !== undefined && place > last + 1) report(`${publisher}:${last + 1} was left out`)
    lastPlaces.set(publisher, Math.max(place, last ?? 0))
  }
}

export function connectDurably(
  { host, ports }: TestNode,
  life: AbortController,
): { client: MqttClient; clientId: string } {
  const clientId = `once-${crypto.randomUUID()}`
  const login = { username: 'guest', password: 'guest', clientId, clean: false }
  const retries = { reconnectPeriod: 200, connectTimeout: 5000, reconnectOnConnackError: true }
  const client = mqtt.connect({ host, port: ports.mqtt, ...login, ...retries, resubscribe: false })
  life.signal.addEventListener('abort', () => client.end(true))
  return { client: client.on('error', () => {}), clientId }
}

/** The last packets show on which of its two ways a message was doubled or lost, and during which fault. */
function recordPackets(client: MqttClient, count = 24): () => string {
  const lines: string[] = []
  const record = (verb: string) => (packet: Packet) => {
    if (packet.cmd === 'connect') return
    const line = `${new Date().toISOString()} ${verb} ${describePacket(packet)}`
    if (lines.push(line) > count) lines.shift()
  }
  client.on('packetsend', record('sent')).on('packetreceive', record('got'))
  return () => lines.join('\n')
}

export const subscribers: Readonly<Record<string, Subscriber>> = {
  'exclusive queue': async ({ url }, life, report) => {
    const channel = await (await connectAmqp(url, life)).createChannel()
    channel.on('close', () => life.abort())
    const autoDelete = Math.random() < 0.5
    const { queue } = await channel.assertQueue('', { exclusive: true, autoDelete })
    await channel.bindQueue(queue, 'amq.topic', routingKey)
    const take = gapFinder(report)
    const reportDeletion = () => report(`its queue was deleted at ${new Date().toISOString()}`)
    const onCancel = (): void => {
      if (clusterLeaders === 1) return reportDeletion()
      // With several leaders, that of the queue can cancel the consumer before the registry closes the connection.
      channel.assertQueue('', { exclusive: true }).then(reportDeletion, () => {})
    }
    await channel.consume(queue, (message) => {
      if (message === null) return onCancel()
      take(message.content)
      if (!life.signal.aborted) channel.ack(message)
    })
    await once(life.signal, 'abort')
  },
  'clean MQTT session': async (node, life, report) => {
    const take = gapFinder(report)
    const client = await connectMqtt(node, life)
    await client.on('message', (_, body) => take(body)).subscribeAsync(routingKey, { qos: 1 })
    await once(life.signal, 'abort')
  },
  'stream consumer': async ({ url }, life, report) => {
    const channel = await (await connectAmqp(url, life)).createChannel()
    channel.on('close', () => life.abort())
    await channel.prefetch(100)
    let last: number | undefined
    await channel.consume('log', (message) => {
      const offset = Number(message?.properties.headers?.['x-stream-offset'])
      if (last !== undefined && offset !== last + 1) report(`offset ${offset} came after ${last}`)
      last = offset
      if (message !== null && !life.signal.aborted) channel.ack(message)
    })
    await once(life.signal, 'abort')
  },
  // It gets the bytes of the node's own replica, so the checksums show whether those were complete.
  'stream reader': async (node, life, report, onMessage) => {
    const peer = await connectStream(node, life)
    const [id, fromNext] = [u8(1), u16(3)]
    const { code } = await peer.call(Command.subscribe, id, text('log'), fromNext, u16(10), u32(0))
    if (code !== 1) return
    let next: number | undefined
    const takeChunks = (): void => {
      for (const { key, body } of peer.frames.splice(0)) {
        if (key !== Command.deliver) return life.abort()
        const chunk = body.subarray(1)
        const first = Number(chunk.readBigUInt64BE(24))
        if (first !== (next ?? first)) report(`offset ${first} came instead of ${next}`)
        if (crc32(chunk.subarray(48)) !== chunk.readUInt32BE(32))
          report(`offset ${first} is damaged`)
        next = first + chunk.readUInt32BE(4)
        onMessage()
        peer.send(Command.credit, id, u16(1))
      }
    }
    peer.socket.on('data', takeChunks)
    takeChunks()
    await once(life.signal, 'abort')
  },
  // A durable MQTT session that sends itself numbers with QoS 2, and connects again by itself. Each must come once.
  'QoS 2': async (node, life, report, onMessage) => {
    const { client, clientId } = connectDurably(node, life)
    const lastPackets = recordPackets(client)
    let expected = 0
    client.on('message', (_, body) => {
      if (Number(body) !== expected)
        report(`${body} came instead of ${expected}, after\n${lastPackets()}`)
      expected = Number(body) + 1
      onMessage()
    })
    await client.subscribeAsync(clientId, { qos: 2 })
    for (let number = 0; !life.signal.aborted; number++) {
      await client.publishAsync(clientId, String(number), { qos: 2 })
      await pause(Math.random() * 300)
    }
  },
  // The same through a shared subscription, in bursts. Its messages may change their order within a few bursts.
  'shared QoS 2': async (node, life, report) => {
    const { client, clientId } = connectDurably(node, life)
    const lastPackets = recordPackets(client, 200)
    const seen = new Set<number>()
    client.on('message', (_, body) => {
      const number = Number(body)
      if (seen.has(number)) report(`${number} came twice, after\n${lastPackets()}`)
      if (number >= 100 && !seen.has(number - 100)) report(`${number - 100} was left out`)
      seen.add(number)
    })
    await client.subscribeAsync(`$share/alone/${clientId}`, { qos: 2 })
    for (let number = 0; !life.signal.aborted; await pause(Math.random() * 2000)) {
      const send = () => client.publishAsync(clientId, String(number++), { qos: 2 })
      await Promise.all(Array.from({ length: 10 }, send))
    }
  },
}
