// A standby behind 50 ms of delay follows a single node, and takes its place.

import { randomBytes } from 'node:crypto'
import { cpSync } from 'node:fs'
import { connect } from 'mqtt'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { AmqpClient } from '../embedded/test-broker.ts'
import { amqpClient, mqttClient } from '../embedded/test-broker.ts'
import { Random } from '../sim/random.ts'
import type { Broker } from '../support/broker.ts'
import { externalBroker, printed, throughCluster } from '../support/broker.ts'
import { freePort } from '../support/free-port.ts'
import { HttpApi } from '../support/http-api.ts'
import { scrape } from '../support/metrics.ts'
import { firstSeed, isNightly } from '../support/nightly.ts'
import { keptData, killed } from '../support/restarts.ts'
import { runWarren } from '../support/run-warren.ts'
import {
  DistantLink,
  Ledger,
  standbyCommand,
  standbySecret,
  TestStandby,
  takeAll,
} from '../support/standby.ts'
import { connectAsGuest, streams } from '../support/stream-library.ts'
import { eventually, pause, within } from '../support/wait.ts'

const [data, otherData] = [keptData(), keptData()]
const queues = ['a', 'b', 'c', 'd']
const listen = ['mqtt', 'stream', 'http', 'http/prometheus']
const session = {
  protocolVersion: 5,
  clean: false,
  reconnectPeriod: 0,
  properties: { sessionExpiryInterval: 3600 },
} as const
const mqttUrl = (node: Broker | TestStandby): string => `mqtt://127.0.0.1:${node.portOf('mqtt')}`
const copies = (standby: TestStandby): number =>
  standby.output.split('this standby copies').length - 1

async function twoSites(...settings: string[]) {
  const port = await freePort()
  const options = {
    listen,
    settings: ['shards=2', `standby.listen=127.0.0.1:${port}`, standbySecret, ...settings],
  }
  const link = await new DistantLink(port).open()
  const standby = new TestStandby(link)
  onTestFinished(() => standby.remove().finally(() => link.close()))
  return { options, link, standby, primary: await data.start(options) }
}

function clientOf(node: Broker | TestStandby, ...declared: string[]): Promise<AmqpClient> {
  return amqpClient(`amqp://127.0.0.1:${node.portOf('amqp')}`, ...declared)
}

function deviceOf(node: Broker | TestStandby, clientId: string) {
  return mqttClient(mqttUrl(node), { ...session, clientId })
}

async function problemsOf(primary: Broker): Promise<{ code: string; text: string }[]> {
  return (await new HttpApi(primary).get('/problems')).body
}

async function expectRefusal(node: Broker): Promise<void> {
  const { channel, errors, send } = await clientOf(node)
  send('a', 'refused')
  await channel.waitForConfirms().catch(() => {})
  expect(errors.join()).toMatch(/ACCESS_REFUSED.*its standby has replaced it/)
}

describe.skipIf(externalBroker() !== undefined || throughCluster)('a standby', () => {
  it('is cut off, catches up, and after the kill of its primary lacks only what its lag allows', async () => {
    const { options, link, standby, primary } = await twoSites('standby.lag_max=1s')
    const { channel, send } = await clientOf(primary, ...queues, 'acked')
    const ledger = new Ledger(queues)
    // These come with the copy, and all later ones as changes.
    await ledger.publish(channel, 50)
    await (await deviceOf(primary, 'early')).publishAsync('early', 'kept', { qos: 1, retain: true })
    await standby.start()
    await standby.catchesUp()
    expect([await standby.health(), await standby.metric('connected')]).toEqual([200, 1])
    await eventually('the primary knows a lag', async () => {
      const [node] = (await new HttpApi(primary).get('/nodes')).body
      const lag = (await scrape(primary)).value('warren_standby_lag_seconds')
      return node.standby.connected && node.standby.lag_seconds !== null && Number.isFinite(lag)
    })
    expect((await standbyCommand(standby.dataDir, 'promote')).err).toContain('the primary serves')

    link.cut()
    const cutAt = performance.now()
    await ledger.publish(channel, 200)
    await new HttpApi(primary).put('/users/ada', { password: 'ada', tags: 'administrator' })
    for (const body of ['done', 'open']) send('acked', body, { persistent: true })
    await channel.waitForConfirms()
    await channel.get('acked', { noAck: true })
    const device = await deviceOf(primary, 'device')
    await device.subscribeAsync('orders', { qos: 1 })
    await device.publishAsync('large', randomBytes(300_000).toString('hex'), {
      qos: 1,
      retain: true,
    })
    await device.endAsync()
    await (await deviceOf(primary, 'shop')).publishAsync('orders', 'waits', { qos: 1 })
    await channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } })
    for (const body of ['0', '1', '2']) send('log', body)
    await channel.waitForConfirms()
    const readerOf = async (node: Broker | TestStandby) => {
      const client = await connectAsGuest(node.portOf('stream'))
      const reader = { stream: 'log', consumerRef: 'reader', offset: streams.Offset.next() }
      return { client, reader: await client.declareConsumer(reader, () => {}) }
    }
    const before = await readerOf(primary)
    await before.reader.storeOffset(2n)
    expect(await before.reader.queryOffset()).toBe(2n)
    await before.client.close()
    await eventually('the primary misses its standby', async () =>
      (await problemsOf(primary)).some(({ code }) => code === 'standby_gone'),
    )
    const cutSeconds = (performance.now() - cutAt) / 1000
    const status = JSON.parse((await standbyCommand(standby.dataDir, 'status', '--json')).out)
    expect(status).toMatchObject({ role: 'standby', connected: false })
    expect(status.lag_seconds).toBeGreaterThanOrEqual(cutSeconds)

    link.mend()
    const load = ledger.keepPublishing(channel)
    await standby.catchesUp()
    expect(copies(standby)).toBe(1)
    await standby.kill()
    await standby.start()
    await standby.catchesUp()
    expect(copies(standby)).toBe(0)
    link.cut()
    const late = await clientOf(primary, 'late')
    for (const queue of ['late', 'late', 'log']) late.send(queue, 'x', { persistent: true })
    await late.channel.waitForConfirms()
    await killed(primary)
    await load

    const promotion = await standby.promote()
    expect(promotion.primary_stopped).toBe(false)
    await standby.serves()
    const promoted = await clientOf(standby)
    const copied = await ledger.check(promoted.channel, Date.parse(promotion.complete_until))
    expect(await takeAll(promoted.channel, 'acked')).toEqual(['open'])
    expect((await new HttpApi(standby, 'ada').get('/whoami')).body.name).toBe('ada')
    const after = await readerOf(standby)
    expect(await after.reader.queryOffset()).toBe(2n)
    await after.client.close()
    const got = new Map<string, number>()
    const resumed = connect(mqttUrl(standby), { ...session, clientId: 'device' })
    resumed.on('message', (topic, { length }) => got.set(topic, length))
    await resumed.subscribeAsync(['early', 'large'])
    await eventually('the messages of MQTT come', () => got.size === 3)
    expect(Object.fromEntries(got)).toEqual({ orders: 5, early: 4, large: 600_000 })
    await resumed.endAsync()
    expect(standby.output).not.toMatch(/data_missing|data_damaged/)

    // It calls the old primary also after a restart.
    await standby.kill()
    await standby.start()
    await standby.serves()
    let old = await data.start(options)
    link.mend()
    await standby.prints(/the old primary takes no more publishes/)
    await printed(old, "2 in 'late' of vhost '/'")
    await killed(old)
    old = await data.start({ listen })
    await expectRefusal(old)
    const drained = await clientOf(old)
    const { text } =
      (await problemsOf(old)).find(({ code }) => code === 'replaced_by_standby') ?? {}
    expect(text).toContain("1 in 'log'")
    expect(text).not.toContain("'acked'")
    for (const queue of queues) {
      const only = (await takeAll(drained.channel, queue)).filter((body) => !copied.has(body))
      expect(Number(new RegExp(`(\\d+) in '${queue}'`).exec(text as string)?.[1] ?? 0)).toBe(
        only.length,
      )
    }
  })

  it('loses nothing in a planned move, after which its primary takes no publishes', async () => {
    const { standby, primary } = await twoSites()
    await standby.start()
    const { channel } = await clientOf(primary, ...queues)
    await channel.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } })
    const streamClient = await connectAsGuest(primary.portOf('stream'))
    const ledger = new Ledger(queues)
    await ledger.publish(channel, 1)
    const load = ledger.keepPublishing(channel)
    await standby.catchesUp()

    expect(await standby.promote('--stop-primary')).toMatchObject({
      lag_seconds: 0,
      primary_stopped: true,
    })
    await load
    await expectRefusal(primary)
    await expect(streamClient.declarePublisher({ stream: 'log' })).rejects.toThrow()
    await streamClient.close()
    const device = await deviceOf(primary, 'device')
    const outcome = new Promise((resolve) => {
      device.on('close', () => resolve('closed'))
      device.publish('state', 'x', { qos: 1 }, (error) => error ?? resolve('acknowledged'))
    })
    expect(await within('the publish of MQTT ends', outcome)).toBe('closed')
    await standby.serves()
    const promoted = await clientOf(standby)
    await ledger.publish(promoted.channel, 1)
    await ledger.check(promoted.channel, Number.POSITIVE_INFINITY)
    await printed(primary, 'no message was among that')
    const { out } = await standbyCommand(data.path, 'status')
    expect(out).toContain('A standby has replaced this broker')
    expect((await standbyCommand(standby.dataDir, 'promote')).err).toContain('it serves already')
  })

  it('copies what differs after a long break, under load, and keeps its old copy until then', async () => {
    const { link, standby, primary } = await twoSites('standby.buffer=4MiB')
    const { channel, send } = await clientOf(primary, ...queues)
    const args = { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 2_000_000 }
    await channel.assertQueue('log', { arguments: args })
    const append = async (megabytes: number): Promise<void> => {
      for (let count = 0; count < 4 * megabytes; count++) {
        send('log', 'x'.repeat(250_000))
        await channel.waitForConfirms()
      }
    }
    const ledger = new Ledger(queues)
    await ledger.publish(channel, 10)
    await append(20)
    await standby.start()
    await standby.catchesUp()

    link.cut()
    await append(6)
    link.mend()
    link.cutAt = link.bytes + 2_000_000
    await eventually('the new copy is cut off', () => link.isCut)
    await standby.kill()
    const twin = new TestStandby(link)
    onTestFinished(() => twin.remove())
    cpSync(standby.dataDir, twin.dataDir, {
      recursive: true,
      filter: (path) => !path.endsWith('/lock'),
    })
    await twin.start()
    const early = await twin.promote()
    await twin.serves()
    await ledger.check((await clientOf(twin)).channel, Date.parse(early.complete_until))
    expect(twin.output).not.toMatch(/data_missing|data_damaged/)
    await twin.remove()

    link.mend()
    const load = ledger.keepPublishing(channel)
    await standby.start()
    await standby.catchesUp()
    expect(Number(/kept="?(\d+) MB/.exec(standby.output)?.[1])).toBeGreaterThanOrEqual(16)
    await killed(primary)
    await load
    const { complete_until: until } = await standby.promote()
    await standby.serves()
    await ledger.check((await clientOf(standby)).channel, Date.parse(until))
    expect((await (await clientOf(standby)).channel.checkQueue('log')).messageCount).toBe(104)
    await standby.kill()
    expect((await runWarren(['check-data', standby.dataDir])).code).toBe(0)
  })

  it.runIf(isNightly)(
    'is exact after its own kills, while logs are recycled and tables change',
    async () => {
      const { link, standby, primary } = await twoSites('standby.buffer=16MiB')
      const { channel } = await clientOf(primary, ...queues)
      const device = await deviceOf(primary, 'device')
      const [ledger, random] = [new Ledger(queues), new Random(firstSeed)]
      let round = 0
      await standby.start()
      for (let kills = 0; kills < 8; kills++) {
        if (kills % 3 === 1) link.cut()
        for (const last = round + random.between(20, 80); round < last; round++) {
          // A burst overflows the buffer while the standby is connected.
          await ledger.publish(channel, round % 50 === 49 ? 200 : 5, 30_000)
          await channel.assertExchange(`x${round}`, 'direct')
          await channel.deleteExchange(`x${round - 1}`)
          await device.publishAsync('round', String(round), { qos: 1, retain: true })
          await pause(20)
        }
        link.mend()
        await standby.kill()
        await standby.start()
      }
      await standby.catchesUp()
      await killed(primary)
      await standby.promote()
      await standby.serves()
      await ledger.check((await clientOf(standby)).channel, Number.POSITIVE_INFINITY)
      const exchanges: { name: string }[] = (await new HttpApi(standby).get('/exchanges')).body
      expect(exchanges.map(({ name }) => name).filter((name) => /^x/.test(name))).toEqual([
        `x${round - 1}`,
      ])
      const reader = await deviceOf(standby, 'reader')
      const retained = new Promise((resolve) =>
        reader.on('message', (_, body) => resolve(String(body))),
      )
      await reader.subscribeAsync('round')
      expect(await retained).toBe(String(round - 1))
      expect(standby.output).not.toMatch(/data_missing|data_damaged/)
    },
    600_000,
  )

  it('refuses a wrong secret, other data, and a directory that is not meant for it', async () => {
    const { options, link, standby, primary } = await twoSites()
    await standby.start('standby.secret=not the secret of the primary')
    await standby.prints(/it has another standby\.secret/)
    expect([await standby.health(), await standby.metric('lag_seconds')]).toEqual([503, Infinity])
    expect((await standbyCommand(standby.dataDir, 'promote')).err).toContain('no complete copy')
    await standby.kill()
    expect((await standbyCommand(standby.dataDir, 'status')).err).toContain('no running standby')

    await standby.start()
    await standby.catchesUp()
    await killed(primary)
    const other = await otherData.start(options)
    await standby.prints(/it has other data than this standby has followed/)
    await killed(other)
    await standby.kill()

    const started = await runWarren(['start', '--data-dir', standby.dataDir])
    expect(started.err).toContain('is that of a standby')
    const settings = ['--set', `standby.primary=127.0.0.1:${link.port}`, '--set', standbySecret]
    const onBroker = await runWarren(['start', '--data-dir', otherData.path, ...settings])
    expect(onBroker.err).toContain('has the data of a broker')
    const unset = await runWarren(['config', 'check', '--set', 'standby.listen=25680'])
    expect(unset.err).toContain('standby.secret')
  })
})
