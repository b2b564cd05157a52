// Wills and auto-delete queues of the connections that end with a node, or with a change of the leader.

import type { IConnectPacket, Packet } from 'mqtt-packet'
import { generate, parser } from 'mqtt-packet'
import { expect, test } from 'vitest'
import { mqtt } from '../../../gateways/mqtt/index.ts'
import { AmqpCaller, Scenario } from './scenario.ts'
import { failureTimeoutMs } from './world.ts'

function connect(scenario: Scenario, gateway: number, fields: Partial<IConnectPacket>) {
  const socket = scenario.connect(gateway, mqtt)
  const packets: Packet[] = []
  const reader = parser().on('packet', (packet) => packets.push(packet))
  socket.on('data', (bytes: Buffer) => reader.parse(bytes))
  const send = (packet: Packet) => socket.write(generate(packet))
  send({
    cmd: 'connect',
    clientId: '',
    username: 'guest',
    password: Buffer.from('guest'),
    ...fields,
  })
  scenario.until(() => packets.length > 0)
  return { packets, send }
}

const faults: Record<string, (scenario: Scenario) => void> = {
  'the death of its follower': ({ cluster }) => cluster.gateways[0]?.end(),
  'the death of its leader': ({ cluster }) => {
    cluster.gateways[0]?.end()
    cluster.leaders[0]?.crash()
  },
  'a change of the leader that closes its connection': ({ cluster }) => {
    for (const leader of cluster.leaders) leader.crash()
  },
}

test.each(Object.keys(faults).flatMap((fault) => [1, 3].map((leaders) => ({ fault, leaders }))))(
  'a will is published once after $fault ($leaders leading)',
  ({ fault, leaders }) => {
    const scenario = new Scenario(leaders)
    const { cluster } = scenario
    const will = (name: string) => ({ topic: 'will', payload: Buffer.from(name), qos: 1 as const })
    const watcher = new AmqpCaller(scenario, 1)
    watcher.call('queue.declare', { queue: 'wills', durable: true })
    watcher.call('queue.bind', { queue: 'wills', exchange: 'amq.topic', routingKey: 'will' })
    connect(scenario, 2, { clientId: 'alive', will: will('alive') })
    const device = connect(scenario, 0, { clientId: 'gone', clean: false, will: will('gone') })
    // A journal closes a connection whose declaration has no answer.
    device.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't', qos: 1 }] })
    scenario.until(() =>
      [
        ...(cluster.gateways[0]?.journal.groups.get(0)?.shards.get(0)?.['requests'].values() ?? []),
      ].some(({ op }) => op === 'queueDeclare'),
    )
    faults[fault]?.(scenario)
    cluster.scheduler.run(cluster.scheduler.sleep(8 * failureTimeoutMs))
    watcher.call('basic.consume', { queue: 'wills', noAck: true })
    watcher.raw.publish(1, { routingKey: 'wills', body: 'end' })
    expect([watcher.next(), watcher.next()].map(({ body }) => String(body))).toEqual([
      'gone',
      'end',
    ])
  },
)

test.each([1, 3])(
  'a durable auto-delete queue keeps its messages if it dies with its leader (%i leading)',
  (leaders) => {
    const scenario = new Scenario(leaders)
    const { cluster } = scenario
    const client = new AmqpCaller(scenario, 0)
    client.call('confirm.select')
    for (const queue of ['durable empty', 'durable full', 'transient empty', 'transient full']) {
      client.call('queue.declare', {
        queue,
        durable: queue.startsWith('durable'),
        autoDelete: true,
      })
      client.call('basic.consume', { queue })
      if (queue.endsWith('empty')) continue
      client.raw.publish(1, { routingKey: queue, body: 'x', properties: { deliveryMode: 2 } })
      expect([client.next().name, client.next().name].sort()).toEqual([
        'basic.ack',
        'basic.deliver',
      ])
    }
    scenario.letTimePass()
    for (const leader of cluster.leaders) leader.crash()
    cluster.gateways[0]?.end()
    scenario.until(() => cluster.isWhole)
    scenario.letTimePass()
    const { queuesById } = cluster.leaders[0]?.threads[0]?.shard.state.topology ?? {}
    expect([...(queuesById?.values() ?? [])].map(({ name }) => name)).toEqual(['durable full'])
  },
)
