// Clients that hang up at any moment and come back through another node, while nodes fail. Those of load.ts stay with
// their node, and wait for each answer.

import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { describe, expect, onTestFinished, test } from 'vitest'
import { isNightly } from '../support/nightly.ts'
import { pause } from '../support/wait.ts'
import type { TestNode } from './cluster.ts'
import { CLUSTER_PATIENCE_MS, TestCluster } from './cluster.ts'
import { lifeOfTest } from './life-of-test.ts'
import { showLogsOnFailure } from './logs-of-failure.ts'
import { connectMqtt } from './publishers.ts'
import { Qos2Device } from './qos2-device.ts'
import { connectDurably } from './subscribers.ts'
import { visits } from './visits.ts'

const rounds = 3

async function start(leaders: number, ...settings: string[]): Promise<TestCluster> {
  const cluster = new TestCluster()
  showLogsOnFailure(cluster)
  onTestFinished(() => cluster.remove())
  await cluster.plan({
    hasDefaultTimeouts: true,
    settings: [`cluster.leaders=${leaders}`, 'shards=3', ...settings],
  })
  await cluster.start()
  return cluster
}

/** Kills, stops and freezes nodes. `progress` counts what the clients get done, which has to go on each time. */
async function failNodes(cluster: TestCluster, progress: () => number): Promise<void> {
  const goesOn = (from = progress()) =>
    cluster.until('the clients go on', () => progress() > from + 50)
  for (let round = 0; round < rounds; round++) {
    for (const signal of ['SIGKILL', 'SIGTERM', 'SIGSTOP'] as const) {
      const victim = (await cluster.spreadLeaders())[round % 2] as TestNode
      await goesOn()
      if (signal === 'SIGSTOP') victim.signal(signal)
      else await victim.end(signal)
      await cluster.healthy(cluster.nodes.filter((node) => node !== victim))
      await goesOn()
      if (signal === 'SIGSTOP') victim.signal('SIGCONT')
      else victim.start()
    }
  }
  await cluster.spreadLeaders()
  expect(cluster.logs().filter((line) => /internal_error| crashed/.test(line))).toEqual([])
}

/** Returns whether the visit was complete within `ms`. Messages of other clients are added to `strays`. */
async function visit(
  cluster: TestCluster,
  name: string,
  ms: number,
  strays: string[],
): Promise<boolean> {
  const [life, body] = [new AbortController(), Buffer.from(`${name} ${crypto.randomUUID()}`)]
  let take = (_: unknown): void => {}
  const echo = new Promise<void>((resolve) => {
    take = (got) => {
      if (`${got}` === `${body}`) resolve()
      else if (!`${got}`.startsWith(`${name} `)) strays.push(`${name} got ${got}`)
    }
  })
  const timer = setTimeout(() => life.abort(), ms)
  const node = cluster.nodes[randomInt(3)] as TestNode
  const work = visits[name.replace(/-\d+$/, '')]?.({ node, life, name, body, take, echo })
  await Promise.race([once(life.signal, 'abort'), work?.catch(() => life.abort())])
  const isComplete = !life.signal.aborted
  clearTimeout(timer)
  life.abort()
  return isComplete
}

describe.runIf(isNightly).each([1, 3])('with %i leaders', (leaders) => {
  test('each message of QoS 2 comes once and in order', async () => {
    const [cluster, life] = [await start(leaders), lifeOfTest()]
    const devices = Array.from({ length: 60 }, (_, index) => new Qos2Device(`device-${index}`))
    const receiverOf = (index: number) => devices.at(index - 1) as Qos2Device
    for (const device of devices) void device.run(cluster.nodes, life.signal)
    await cluster.until('all have subscribed', () => devices.every((each) => each.isSubscribed))
    const traffic = setInterval(() => {
      for (const [index, device] of devices.entries()) {
        if (randomInt(index % 2 === 0 ? 5 : 30) === 0) device.publish(receiverOf(index).name)
        if (index % 3 === 1 && randomInt(100) === 0) device.dropConnection()
        if (index % 3 === 2 && randomInt(100) === 0) device.abandonConnection()
      }
    }, 20)
    const progress = (): number => devices.reduce((sum, { received }) => sum + received, 0)
    await failNodes(cluster, progress).finally(() => clearInterval(traffic))
    await cluster.until('all messages have come', () => {
      for (const [index, sender] of devices.entries()) {
        const { problem, packets } = receiverOf(index)
        if (problem === undefined) continue
        const earlier = sender.packets.filter((line) => line < (packets.at(-1) as string))
        expect.fail(
          [...cluster.logs(), ...earlier.slice(-80), ...packets.slice(-80), problem].join('\n'),
        )
      }
      return devices.every(
        ({ isIdle, sent }, index) => isIdle && receiverOf(index).received === sent,
      )
    })
  })

  test('interrupted visits leave nothing behind that is in the way of later ones', async () => {
    const [cluster, life] = [await start(leaders), lifeOfTest()]
    const names = Object.keys(visits).flatMap((kind) => [1, 2, 3].map((n) => `${kind}-${n}`))
    const strays: string[] = []
    let completed = 0
    const clients = names.map(async (name) => {
      // The patience of a client adapts, so that some visits are cut off however fast the machine is.
      for (let ms = 300; !life.signal.aborted; await pause(randomInt(200))) {
        const isComplete = await visit(cluster, name, Math.random() * ms, strays)
        ms = isComplete ? ms * 0.8 : Math.min(4000, ms * 1.15)
        if (isComplete) completed++
      }
    })
    await failNodes(cluster, () => completed)
    life.abort()
    await Promise.all(clients)
    await cluster.until('no connection or consumer is left', async () => {
      const overview = await (await cluster.nodes[0]?.api('/overview'))?.text()
      return overview?.includes('"connections":0') && overview.includes('"consumers":0')
    })
    for (const name of names)
      expect(await visit(cluster, name, CLUSTER_PATIENCE_MS, strays), name).toBe(true)
    expect(strays).toEqual([])
  })

  test('a gateway that is stalled during a takeover sends no message of QoS 2 twice', async () => {
    const cluster = await start(leaders)
    const [leader, stalled, other] = await cluster.spreadLeaders()
    // There are enough of them to have a queue on each shard.
    const got = Array.from({ length: 12 }, (): string[] => [])
    for (const bodies of got) {
      const { client } = connectDurably(stalled, lifeOfTest())
      client.on('message', (_, body) => bodies.push(`${body}`))
      await client.subscribeAsync('news', { qos: 2 })
    }
    const publish = async (body: string) =>
      (await connectMqtt(other, lifeOfTest())).publishAsync('news', body, { qos: 2 })
    stalled.freezeGateway()
    await publish('first')
    await leader.end('SIGKILL')
    await cluster.healthy([other, stalled])
    await publish('second')
    stalled.signal('SIGCONT')
    await cluster.until('all have the second', () =>
      got.every((bodies) => bodies.includes('second')),
    )
    expect(got).toEqual(got.map(() => ['first', 'second']))
  })

  test.each(['before', 'after'])(
    'a node that wakes up does not retain the will of a client that has moved on %s a takeover',
    async (when) => {
      // The client id is free 10 s after this timeout. A gateway ends, and takes the will with it, after four of them.
      const cluster = await start(leaders, 'cluster.failure_timeout=7s')
      const [leader, follower, other] = await cluster.spreadLeaders()
      const frozen = when === 'after' ? leader : follower
      const will = { topic: 'status', payload: Buffer.from('offline'), retain: true }
      const first = await connectMqtt(frozen, lifeOfTest(), { clientId: 'device', will })
      frozen.signal('SIGSTOP')
      first.end(true)
      await cluster.healthy([other, frozen === leader ? follower : leader])
      const second = await connectMqtt(other, lifeOfTest(), { clientId: 'device' })
      await second.publishAsync('status', 'online', { qos: 1, retain: true })
      if (when === 'before') {
        await second.endAsync()
        await leader.end('SIGKILL')
      }
      frozen.signal('SIGCONT')
      await cluster.healthy(cluster.nodes.filter(({ isRunning }) => isRunning))
      const got: string[] = []
      const reader = await connectMqtt(frozen, lifeOfTest(), {}, (_, body) => got.push(`${body}`))
      await reader.subscribeAsync('status')
      expect(await cluster.until('the status comes', () => got[0])).toBe('online')
      expect(frozen.output).not.toContain('gateway_crashed')
    },
  )
})
