// Clients on a node that holds no replica of their streams, and has several gateways.

import { existsSync } from 'node:fs'
import type { Client, Offset } from 'rabbitmq-stream-js-client'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { replicaFolder } from '../../core/store/files/layout.ts'
import { Key } from '../../gateways/stream/codec/commands.ts'
import { placeQueue } from '../../shared/placement.ts'
import { accepts } from '../support/broker.ts'
import { isNightly } from '../support/nightly.ts'
import { gatewayProcessesOf } from '../support/process-tree.ts'
import { connectAsGuest, streams } from '../support/stream-library.ts'
import { text, u16, u32 } from '../support/stream-peer.ts'
import { hasNatsServer } from '../support/tools.ts'
import { pause } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'
import { TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { connectAmqp, connectMqtt, connectStream } from './publishers.ts'
import { connectSurvivors } from './survivors.ts'

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)

let cluster: TestCluster
beforeEach(() => showLogsOnFailure(cluster))

/** Declares a stream with small segments. The function adds one chunk for each size. */
async function declare(
  { url }: TestNode,
  stream: string,
): Promise<(...sizes: number[]) => Promise<void>> {
  const channel = await (await connectAmqp(url, lifeOfTest())).createConfirmChannel()
  const args = { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 200_000 }
  await channel.assertQueue(stream, { arguments: args })
  let count = 0
  return async (...sizes) => {
    for (const size of sizes) {
      const headers = { 'x-stream-filter-value': `n${count}` }
      channel.sendToQueue(stream, Buffer.alloc(size, `${count++},`), { headers })
      await channel.waitForConfirms()
    }
  }
}

async function connect({ ports }: TestNode): Promise<Client> {
  const client = await connectAsGuest(ports.stream)
  onTestFinished(() => client.close())
  return client
}

/** The function waits for the message with the number `last`, and returns the numbers of all that have come. */
async function read(client: Client, stream: string, offset: Offset, options: object = {}) {
  const numbers: number[] = []
  const offsets: number[] = []
  await client.declareConsumer({ stream, offset, ...options }, ({ content, offset }) => {
    const number = Number.parseInt(content.toString('latin1', 0, 10), 10)
    numbers.push(content.equals(Buffer.alloc(content.length, `${number},`)) ? number : -1)
    offsets.push(Number(offset))
  })
  return async (last: number): Promise<number[]> => {
    await cluster.until(`message ${last} comes`, () => numbers.includes(last))
    expect(offsets).toEqual(offsets.map((_, i) => (offsets[0] as number) + i))
    // A takeover may store a message twice.
    return [...new Set(numbers)]
  }
}

describe.skipIf(!hasNatsServer())('a cluster of four nodes with one group', () => {
  let bare: TestNode
  beforeAll(async () => {
    cluster = new TestCluster()
    await cluster.plan({ size: 4, settings: ['cluster.leaders=1', 'shards=2'] })
    bare = cluster.nodes[3] as TestNode
    const workers = Object.entries({ amqp: 3, mqtt: 2, stomp: 0, stream: 0 })
    bare.command = [
      ...bare.command,
      ...workers.flatMap(([name, count]) => ['--set', `gateways.${name}.workers=${count}`]),
    ]
    await cluster.start()
  })
  afterAll(() => cluster.remove())

  test('a node without a replica serves every start, and finds the offset of a filter value, as a holder does', async () => {
    const publish = await declare(bare, 'starts')
    await publish(10, 50_000, 900_000, 10, 150_000, 150_000, 10, 10)
    const { Offset } = streams
    const starts = [Offset.first(), Offset.offset(3n), Offset.last(), Offset.next()]
    starts.push(Offset.timestamp(new Date(1)), Offset.timestamp(new Date(4e12)))
    const nodes = [bare, cluster.nodes.find((node) => node !== bare) as TestNode]
    const readers = await Promise.all(
      nodes.map(async (node) => {
        const client = await connect(node)
        const all = []
        for (const start of starts) all.push(await read(client, 'starts', start))
        return all
      }),
    )
    await publish(10)
    const [here, there] = await Promise.all(
      readers.map((all) => Promise.all(all.map((upTo) => upTo(8)))),
    )
    expect(here).toEqual(there)
    expect([here?.[0], here?.[5]]).toEqual([range(0, 9), [8]])
    const resolved = await Promise.all(
      nodes.map(async (node) => {
        const peer = await connectStream(node, lifeOfTest())
        const filter = [u32(1), text('filter.0'), text('n6')]
        const { code, rest } = await peer.call(
          Key.resolveOffsetSpec,
          text('starts'),
          u16(1),
          ...filter,
        )
        return { code, offset: rest.readBigUInt64BE(2) }
      }),
    )
    expect(resolved[0]).toEqual(resolved[1])
    expect(resolved[0]?.offset).toBeGreaterThanOrEqual(6n)
    expect(existsSync(replicaFolder(bare.dataDir))).toBe(false)
  })

  test('its readers, and the clients of all gateways of a node, go on when the leader is killed', async () => {
    const publish = await declare(bare, 'takeover')
    await publish(...range(0, 20).map(() => 300_000))
    const client = await connect(bare)
    const single = { singleActive: true, consumerRef: 'one' }
    const readers = [
      await read(client, 'takeover', streams.Offset.first()),
      await read(client, 'takeover', streams.Offset.first(), single),
    ]
    const [leader] = await cluster.healthy()
    const checkSurvivors = await connectSurvivors(cluster, bare)
    // The system chooses a gateway for each.
    const owners = await Promise.all(
      range(0, 24).map(async () => {
        const channel = await (await connectAmqp(bare.url, lifeOfTest())).createChannel()
        return { channel, ...(await channel.assertQueue('', { exclusive: true })) }
      }),
    )
    await leader.killMachine()
    onTestFinished(async () => {
      leader.start()
      await cluster.healthy()
    })
    await publish(10, 10)
    for (const upTo of readers) expect(await upTo(21)).toEqual(range(0, 22))
    for (const { channel, queue } of owners) await channel.checkQueue(queue)
    await checkSurvivors()
  })

  test.runIf(isNightly)(
    'a gateway that is killed costs only its own clients, whose wills are published',
    async () => {
      const [other] = await cluster.healthy()
      const wills: string[] = []
      const watcher = await connectMqtt(other, lifeOfTest(), {}, (_, id) => wills.push(String(id)))
      await watcher.subscribeAsync('wills', { qos: 1 })
      const devices = await Promise.all(
        range(0, 24).map((number) => {
          const clientId = `device-${number}`
          const will = { topic: 'wills', payload: Buffer.from(clientId), qos: 1 } as const
          return connectMqtt(bare, lifeOfTest(), { clientId, will })
        }),
      )
      const listed = async () =>
        (await (await other.api('/connections')).json()) as { node: string }[]
      await cluster.until(
        'all are shown with their node',
        async () =>
          (await listed()).filter(({ node }) => node === bare.name).length === devices.length,
      )
      const gateways = gatewayProcessesOf(bare.pid as number)
      expect(gateways).toHaveLength(5)
      const lost = () =>
        devices.filter(({ connected }) => !connected).map(({ options }) => options.clientId)
      const restarts = () => bare.output.split('clients are served again').length
      for (const pid of gateways) {
        const before = restarts()
        if (lost().length > 0) break
        process.kill(pid, 'SIGKILL')
        await cluster.until('it is started again', () => restarts() > before)
      }
      await cluster.until('the wills come', () => wills.length >= lost().length)
      expect(wills.sort()).toEqual(lost().sort())
      expect(wills.length).toBeGreaterThan(0)
      expect(wills.length).toBeLessThan(devices.length)
    },
  )
})

describe.runIf(isNightly)('a cluster that grows and shrinks', () => {
  beforeAll(async () => {
    cluster = new TestCluster()
    await cluster.plan({ size: 3, settings: ['shards=3'] })
    await cluster.start()
  })
  afterAll(() => cluster.remove())

  test('keeps the readers of all nodes while their replicas come and go', async () => {
    const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode]
    const names = range(0, 20).map((number) => `moves-${number}`)
    const all = range(0, 3).map(
      (shard) => names.find((name) => placeQueue('/', name, 3) === shard) as string,
    )
    const publishers = await Promise.all(all.map((stream) => declare(a, stream)))
    const readAll = async (node: TestNode) => {
      const client = await connect(node)
      const readers = []
      for (const stream of all) readers.push(await read(client, stream, streams.Offset.first()))
      return readers
    }
    const readers = [...(await readAll(a)), ...(await readAll(b))]
    let [count, isMoving] = [0, true]
    const publishing = (async () => {
      for (; isMoving; count++)
        await Promise.all([pause(20), ...publishers.map((publish) => publish(2000))])
    })()
    const heldBy = async (node: TestNode) => (await cluster.holders()).get(node)?.length ?? 0
    readers.push(...(await readAll(await startedAfterJoin())))
    await cluster.until('a replica has gone', async () => (await heldBy(a)) + (await heldBy(b)) < 6)
    await cluster.leave(c)
    await cluster.healthy()
    isMoving = false
    await publishing
    for (const upTo of readers) expect(await upTo(count - 1)).toEqual(range(0, count))
  })

  async function startedAfterJoin(): Promise<TestNode> {
    const node = await cluster.join('d')
    await cluster.until('it serves', () => accepts(node.ports.stream, node.host))
    return node
  }
})
