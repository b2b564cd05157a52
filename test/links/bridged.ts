// An MQTT bridge from a vhost of Warren to any broker, with a client on each side. Its connection goes through
// a proxy that a test can cut.

import { randomUUID } from 'node:crypto'
import type { IClientOptions } from 'mqtt'
import { expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../support/broker.ts'
import type { MqttPeer } from '../support/mqtt-clients.ts'
import { MqttClients } from '../support/mqtt-clients.ts'
import type { Proxy as TcpProxy } from '../support/proxy.ts'
import { startProxy } from '../support/proxy.ts'
import { eventually } from '../support/wait.ts'
import { numbered, Site } from './site.ts'

/** An MQTT listener on this machine. The password is `guest`. */
export interface Listener {
  readonly port: number
  readonly username: string
}

export interface Bridged {
  readonly site: Site
  readonly proxy: TcpProxy
  readonly remote: Listener
  readonly near: MqttPeer
  readonly far: MqttPeer
  /** A topic level with its slash that no other test uses at the remote broker. */
  readonly prefix: string
  /** Defines the bridge, and waits for its state. */
  set(keys: object, state?: string): Promise<void>
  connect(listener: Listener, options?: IClientOptions): Promise<MqttPeer>
}

export function listenerOf({ clients, vhost }: Site): Listener {
  return { port: clients.broker.portOf('mqtt'), username: `${vhost}:guest` }
}

export async function bridged(broker: Broker, remote: Listener): Promise<Bridged> {
  const proxy = await startProxy({ host: broker.host, port: remote.port })
  onTestFinished(proxy.stop)
  const site = await Site.on(broker)
  const clients = new MqttClients(broker)
  onTestFinished(() => clients.tidy())
  const connect: Bridged['connect'] = ({ port, username }, options) =>
    clients.connect(
      { protocolVersion: 5, username, password: 'guest', ...options },
      `mqtt://127.0.0.1:${port}`,
    )
  const id = randomUUID().slice(0, 8)
  const set: Bridged['set'] = async (keys, state = 'running') => {
    const uri = `mqtt://${encodeURIComponent(remote.username)}:guest@127.0.0.1:${proxy.port}`
    await site.set('mqtt-bridge', 'b', { uri, 'client-id': id, 'reconnect-delay': 0.05, ...keys })
    await site.status('mqtt-bridges', { state })
  }
  const [near, far] = [await connect(listenerOf(site)), await connect(remote)]
  return { site, proxy, remote, near, far, prefix: `${id}/`, set, connect }
}

/** The payloads that have come, up to and with `last`. */
export async function until({ inbox }: MqttPeer, last: string): Promise<string[]> {
  await eventually(`the message '${last}'`, () => inbox.some(({ payload }) => payload === last))
  return inbox.map(({ payload }) => payload)
}

export async function publish(
  { client }: MqttPeer,
  topic: string,
  payloads: readonly string[],
  qos: 0 | 1 | 2 = 1,
): Promise<void> {
  // MQTT.js does not keep to the receive maximum of a broker, which is 20 in mosquitto.
  for (let at = 0; at < payloads.length; at += 10) {
    await Promise.all(
      payloads.slice(at, at + 10).map((payload) => client.publishAsync(topic, payload, { qos })),
    )
  }
}

export function bridgesToAnyBroker(open: () => Promise<Bridged>): void {
  it.each(['mqttv50', 'mqttv311', 'mqttv31'])(
    'forwards topics in and out with their prefixes, by %s',
    async (version) => {
      const { far, near, prefix, set } = await open()
      await set({
        'protocol-version': version,
        'try-private': false,
        topics: [`up/# out 2 "" ${prefix}`, `down/+ in 1 site/ ${prefix}`],
      })
      await far.client.subscribeAsync(`${prefix}#`, { qos: 1, nl: true })
      await near.client.subscribeAsync('#', { qos: 1, nl: true })
      await publish(near, 'site/down/a', ['wrong way'])
      await publish(far, `${prefix}up/a`, ['wrong way'])
      for (const qos of [0, 1, 2] as const) await publish(near, 'up/a', [`qos ${qos}`], qos)
      await publish(far, `${prefix}down/b`, ['', 'down'])
      expect(await until(far, 'qos 2')).toEqual(['qos 0', 'qos 1', 'qos 2'])
      expect(await until(near, 'down')).toEqual(['', 'down'])
      expect([far.inbox[0]?.topic, near.inbox[0]?.topic]).toEqual([`${prefix}up/a`, 'site/down/b'])
    },
  )

  it('shares a topic without an echo, with properties and retained messages', async () => {
    const { connect, far, near, prefix, set, site } = await open()
    const topic = `${prefix}state`
    await far.client.publishAsync(topic, 'kept', { qos: 1, retain: true })
    await set({ topics: `${topic} both 1` })
    await site.status('mqtt-bridges', { forwarded: 1 })
    const late = await connect(listenerOf(site))
    for (const peer of [late, far]) {
      await peer.client.subscribeAsync(topic, { qos: 1 })
      await until(peer, 'kept')
    }
    const properties = {
      contentType: 'text/plain',
      correlationData: Buffer.of(255),
      userProperties: { a: 'b' },
    }
    await near.client.publishAsync(topic, 'ping', { qos: 1, properties })
    await until(far, 'ping')
    await publish(far, topic, ['pong'])
    expect(await until(late, 'pong')).toEqual(['kept', 'ping', 'pong'])
    await publish(near, topic, ['end'])
    expect(await until(far, 'end')).toEqual(['kept', 'ping', 'pong', 'end'])
    expect(far.inbox[1]?.packet.properties).toMatchObject(properties)
  })

  it('loses nothing when the network breaks, and with QoS 2 has no duplicates', async () => {
    const { far, near, prefix, proxy, set } = await open()
    const qos = far.connack.properties?.maximumQoS === 1 ? 1 : 2
    const [topic, payloads] = [`${prefix}a`, numbered(200)]
    await set({ topics: `${topic} both 2` })
    for (const { client, inbox } of [near, far]) {
      await client.subscribeAsync(topic, { qos: 1, nl: true })
      client.on('message', () => [5, 45, 95].includes(inbox.length) && proxy.cut())
    }
    await Promise.all([near, far].map((peer) => publish(peer, topic, payloads, qos)))
    for (const peer of [near, far]) {
      const got = await until(peer, '199')
      expect(qos === 2 ? got : [...new Set(got)]).toEqual(payloads)
    }
  })

  it('tells the remote broker whether it is connected', async () => {
    const { far, prefix, proxy, set } = await open()
    await far.client.subscribeAsync(`${prefix}up`)
    await set({ topics: 'a', 'notification-topic': `${prefix}up`, 'reconnect-delay': 0 })
    await until(far, '1')
    proxy.cut()
    expect(await until(far, '0')).toEqual(['1', '0'])
  })
}
