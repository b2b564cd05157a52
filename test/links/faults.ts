// Every kind of link at once between two brokers, while the network and the brokers fail under load.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { startWarren } from '../support/broker.ts'
import { Clients, consume } from '../support/clients.ts'
import { HttpApi } from '../support/http-api.ts'
import { startProxy } from '../support/proxy.ts'
import { eventually } from '../support/wait.ts'

/** A broker that keeps its data over restarts. Its ports may change. */
export interface Restartable {
  broker: Broker
  restart(signal: 'SIGKILL' | 'SIGTERM', meanwhile?: () => Promise<void>): Promise<void>
}

export async function restartableWarren(
  name: string,
  listen: string[],
  more: readonly string[] = [],
): Promise<Restartable> {
  const dataDir = mkdtempSync(join(tmpdir(), 'warren-links-'))
  const start = () => startWarren({ dataDir, listen, settings: [`cluster_name=${name}`, ...more] })
  const node: Restartable = {
    broker: await start(),
    async restart(signal, meanwhile) {
      node.broker.process?.kill(signal)
      await node.broker.process?.exited
      await meanwhile?.()
      node.broker = await start()
    },
  }
  onTestFinished(async () => {
    await node.broker.stop()
    rmSync(dataDir, { recursive: true })
  })
  return node
}

/** Messages go from the exchange `NAME.in` of one broker to the queue `NAME.out` of one. */
const paths = [
  ['local', 'near', 'near'],
  ['push091', 'near', 'far'],
  ['push10', 'near', 'far'],
  ['pull091', 'far', 'near'],
  ['pull10', 'far', 'near'],
  ['exchange', 'far', 'near'],
  ['queue', 'far', 'near'],
] as const

type Nodes = Readonly<Record<'near' | 'far', Restartable>>

/** `near` runs the links. Each path gets `count` messages around each fault. */
export async function surviveFaults(nodes: Nodes, rounds: number, count: number): Promise<void> {
  const proxy = await startProxy({
    host: '127.0.0.1',
    get port() {
      return nodes.far.broker.port
    },
  })
  onTestFinished(() => proxy.stop())
  await defineLinks(nodes, `amqp://guest:guest@127.0.0.1:${proxy.port}`)
  const faults = {
    'clean stop': () => nodes.near.restart('SIGTERM'),
    'cut network': async () => proxy.cut(),
    'kill far': () => nodes.far.restart('SIGKILL'),
    'kill near': () => nodes.near.restart('SIGKILL'),
  }
  for (let round = 0; round < rounds; round++) {
    for (const [name, fault] of Object.entries(faults)) {
      const label = `${name} ${round}:`
      const confirmed = await publishAround(nodes, label, count, fault)
      for (const [path, texts] of await collect(nodes, label)) {
        const wanted = confirmed.get(path) as Set<string>
        const arrived = texts.filter((text) => wanted.has(text))
        const counted = name === 'clean stop' ? arrived : [...new Set(arrived)]
        const inOrder = [...wanted].sort()
        expect(counted, `${label} ${path}`).toEqual(inOrder)
      }
    }
  }
}

async function channelsOf({ far, near }: Nodes) {
  const clients = [new Clients(near.broker), new Clients(far.broker)] as const
  const close = () => Promise.all(clients.map((each) => each.tidy()))
  return { near: await clients[0].confirmChannel(), far: await clients[1].confirmChannel(), close }
}

async function defineLinks(nodes: Nodes, uri: string): Promise<void> {
  const channels = await channelsOf(nodes)
  const api = new HttpApi(nodes.near.broker)
  const set = async (path: string, keys: object): Promise<void> => {
    const value = { 'reconnect-delay': 0.1, 'prefetch-count': 20, ...keys }
    expect((await api.put(`/parameters/${path}`, { value })).body).toBeUndefined()
    // The first time, this question reaches the gateway for links while that starts.
    await api.get('/shovels')
    expect(nodes.near.broker.process?.output()).not.toContain('crashed')
  }
  for (const [name, from, to] of paths) {
    const [input, output] = [`${name}.in`, `${name}.out`]
    await channels[to].assertQueue(output)
    await channels[from].assertExchange(input, 'fanout')
    if (name === 'exchange') continue
    await channels[from].assertQueue(input)
    await channels[from].bindQueue(input, input, '')
    const end = (side: string, isHere: boolean, queue: string): object =>
      !isHere && name.endsWith('10')
        ? {
            [`${side}-uri`]: uri,
            [`${side}-protocol`]: 'amqp10',
            [`${side}-address`]: `/queues/${queue}`,
          }
        : { [`${side}-uri`]: isHere ? 'amqp://' : uri, [`${side}-queue`]: queue }
    // The consumer of the federated queue is a local shovel.
    const source = end('src', from === 'near' || name === 'queue', input)
    await set(`shovel/%2F/${name}`, { ...source, ...end('dest', to === 'near', output) })
  }
  await channels.near.assertExchange('exchange.in', 'fanout')
  await channels.near.bindQueue('exchange.out', 'exchange.in', '')
  await set('federation-upstream/%2F/far', { uri })
  const definition = { 'federation-upstream': 'far' }
  await api.put('/policies/%2F/far', { pattern: '^(exchange|queue)\\.in$', definition })
  await eventually('both federation links run', async () => {
    return (await api.text('/federation-links')).match(/"status":"running"/g)?.length === 2
  })
  await channels.close()
}

/** The fault comes when half of the messages are confirmed. Gives all that were, by path. */
async function publishAround(
  nodes: Nodes,
  label: string,
  count: number,
  fault: () => Promise<void>,
): Promise<Map<string, Set<string>>> {
  const channels = await channelsOf(nodes)
  const confirmed = new Map<string, Set<string>>(paths.map(([name]) => [name, new Set()]))
  for (let i = 0; i < count; i++) {
    const text = `${label} ${String(i).padStart(9, '0')}`
    for (const [name, from] of paths) {
      channels[from].publish(`${name}.in`, '', Buffer.from(text), { persistent: true }, (error) => {
        if (!error) confirmed.get(name)?.add(text)
      })
    }
  }
  await eventually('half are confirmed', () =>
    [...confirmed.values()].every(({ size }) => size >= count / 2),
  )
  await fault()
  await Promise.allSettled([channels.near.waitForConfirms(), channels.far.waitForConfirms()])
  await channels.close()
  return confirmed
}

/** Sends a last message over each path, and gives all that has arrived before it. */
async function collect(nodes: Nodes, label: string): Promise<Map<string, string[]>> {
  const channels = await channelsOf(nodes)
  const arrived = new Map<string, string[]>()
  const last = Buffer.from(`${label} last`)
  for (const [name, from, to] of paths) {
    channels[from].publish(`${name}.in`, '', last, { persistent: true })
    const inbox = await consume(channels[to], `${name}.out`, { noAck: true })
    await eventually(`${last} of ${name}`, () => inbox.messages.at(-1)?.content.equals(last))
    arrived.set(name, await inbox.bodies(1))
  }
  await channels.close()
  return arrived
}
