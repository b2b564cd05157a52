// A fleet of MQTT devices with stored sessions that loses its network, and comes back.

import { randomUUID } from 'node:crypto'
import type { IClientOptions, MqttClient } from 'mqtt'
import mqtt from 'mqtt'
import type { Broker } from '../peers/broker.ts'
import type { Cluster } from './clusters.ts'

/** Linux drops connections if more than its backlog wait for the broker. */
const connectingMax = 500
const willDelaySeconds = 1

/** The milliseconds until all devices have resumed their sessions. */
export async function measureReturn({ nodes }: Cluster, count: number): Promise<number> {
  const run = randomUUID()
  const connectAll = (): Promise<MqttClient[]> =>
    connectFleet(nodes, count, (index) => ({
      clientId: `${run}-${index}`,
      clean: false,
      properties: { sessionExpiryInterval: 3600 },
    }))
  const first = await connectAll()
  await Promise.all(
    first.map((client, index) => client.subscribeAsync(`${run}/${index}`, { qos: 1 })),
  )
  await Promise.all(first.map((client) => client.endAsync()))
  const since = performance.now()
  const again = await connectAll()
  const ms = performance.now() - since
  await Promise.all(
    again.map((client) => client.endAsync(false, { properties: { sessionExpiryInterval: 0 } })),
  )
  return ms
}

/** How many milliseconds too late the last of the delayed wills comes, if all devices vanish at once. */
export async function measureWills({ nodes }: Cluster, count: number): Promise<number> {
  const topic = randomUUID()
  const devices = await connectFleet(nodes, count, (index) => ({
    clientId: `${topic}-${index}`,
    properties: { sessionExpiryInterval: willDelaySeconds },
    will: {
      topic,
      payload: Buffer.from('gone'),
      properties: { willDelayInterval: willDelaySeconds },
    },
  }))
  const watcher = await connectTo(nodes[0] as Broker, {})
  await watcher.subscribeAsync(topic)
  const dueAt = performance.now() + willDelaySeconds * 1000
  let left = count
  const heard = new Promise<void>((resolve) => watcher.on('message', () => --left > 0 || resolve()))
  for (const device of devices) device.stream.destroy()
  await heard
  const ms = performance.now() - dueAt
  await watcher.endAsync()
  return ms
}

/** The clients are spread over the nodes. */
export async function connectFleet(
  nodes: readonly Broker[],
  count: number,
  optionsOf: (index: number) => IClientOptions,
): Promise<MqttClient[]> {
  const clients: MqttClient[] = []
  while (clients.length < count) {
    const next = Array.from({ length: Math.min(connectingMax, count - clients.length) }, (_, i) => {
      const index = clients.length + i
      return connectTo(nodes[index % nodes.length] as Broker, optionsOf(index))
    })
    clients.push(...(await Promise.all(next)))
  }
  return clients
}

function connectTo({ target }: Broker, options: IClientOptions): Promise<MqttClient> {
  const { host, mqttPort, password, user: username } = target
  const always = { username, password, protocolVersion: 5, reconnectPeriod: 0 } as const
  return mqtt.connectAsync(`mqtt://${host}:${mqttPort}`, { ...always, ...options })
}
