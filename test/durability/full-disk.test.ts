// Declarations on a disk that takes no more: the limit for the size of files that a process may have is
// set and lifted while the broker runs, so that LMDB's own writes fail as on a full disk.

import { spawnSync } from 'node:child_process'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Reason } from '../../gateways/mqtt/codec/constants.ts'
import { sessionQueue } from '../../gateways/mqtt/mapping/topic.ts'
import type { Broker } from '../support/broker.ts'
import { printed } from '../support/broker.ts'
import { Clients, exists, getOne } from '../support/clients.ts'
import { connectPacket, RawMqtt } from '../support/mqtt-clients.ts'
import { hasPrlimit } from '../support/open-files-limit.ts'
import { keptData, killed } from '../support/restarts.ts'
import { eventually } from '../support/wait.ts'

const data = keptData()

function start(): Promise<Broker> {
  return data.start({ settings: ['shards=1', 'mqtt.listeners.tcp.local=127.0.0.1:0'] })
}

/** From now on no file of the broker may be larger; undefined: as large as it likes. */
function limitFiles(broker: Broker, bytes: number | undefined): void {
  const limit = `--fsize=${bytes ?? 'unlimited'}:`
  const { status, stderr } = spawnSync('prlimit', ['--pid', `${broker.process?.pid}`, limit])
  if (status !== 0) throw new Error(`prlimit: ${stderr}`)
}

/** The refusal's text; undefined: it was declared. */
async function declare(
  clients: Clients,
  name: string,
  durable = true,
): Promise<string | undefined> {
  const channel = await clients.channel()
  channel.on('error', () => {})
  return await channel.assertQueue(name, { durable }).then(
    () => undefined,
    (error: Error) => error.message,
  )
}

test.skipIf(!hasPrlimit)(
  'a full disk refuses declarations whole, and takes them when there is room',
  async () => {
    const broker = await start()
    const clients = new Clients(broker)
    const channel = await (await clients.connect()).createConfirmChannel()
    await channel.assertQueue('before', { durable: true })
    channel.sendToQueue('before', Buffer.from('kept'), { persistent: true })
    await channel.waitForConfirms()
    limitFiles(broker, statSync(join(data.path, 'metadata', 'data.mdb')).size)

    const taken: string[] = []
    const refusals: string[] = []
    // LMDB has a few free pages in its file.
    for (let i = 0; i < 200 && refusals.length < 3; i++) {
      const name = `q${i}`.padEnd(200, 'x')
      const refusal = await declare(clients, name)
      if (refusal === undefined) {
        taken.push(name)
        continue
      }
      refusals.push(refusal)
      expect(refusal).toMatch(/406.*PRECONDITION_FAILED - the disk is full or refuses writes/)
      expect(await exists(clients, (each) => each.checkQueue(name))).toBe(false)
    }
    expect(refusals).toHaveLength(3)
    expect(await declare(clients, 'transient', false)).toBe(undefined)
    expect((await getOne(channel, 'before', { noAck: true }))?.content.toString()).toBe('kept')

    limitFiles(broker, undefined)
    await eventually('there is room', async () => (await declare(clients, 'after')) === undefined)
    await printed(broker, 'the metadata can be written again')
    await killed(broker)

    const again = new Clients(await start())
    for (const name of ['before', 'after', ...taken])
      expect(await exists(again, (each) => each.checkQueue(name))).toBe(true)
    for (let i = taken.length; i < taken.length + 3; i++) {
      expect(await exists(again, (each) => each.checkQueue(`q${i}`.padEnd(200, 'x')))).toBe(false)
    }
  },
)

test.skipIf(!hasPrlimit)('a purge is answered although the disk refuses the log', async () => {
  const broker = await start()
  const channel = await new Clients(broker).confirmChannel()
  await channel.assertQueue('q')
  channel.sendToQueue('q', Buffer.from('purged'), { persistent: true })
  await channel.waitForConfirms()
  limitFiles(broker, 0)
  expect(await channel.purgeQueue('q')).toEqual({ messageCount: 1 })
})

test.skipIf(!hasPrlimit)(
  'MQTT tells of what a nearly full disk keeps from being removed',
  async () => {
    const broker = await start()
    const clients = new Clients(broker)
    const connect = async (clean: boolean): Promise<[RawMqtt, unknown]> => {
      const raw = await RawMqtt.connect(broker.portOf('mqtt'), 5)
      raw.send(
        connectPacket(5, { clientId: 'c', clean, properties: { sessionExpiryInterval: 600 } }),
      )
      return [raw, (await raw.packet('connack')).reasonCode]
    }
    const [raw] = await connect(false)
    raw.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 't', qos: 1 }] })
    await raw.packet('suback')
    limitFiles(broker, 0)
    expect(await declare(clients, 'refused')).toMatch(/disk is full/)
    // That is enough for the rows of sessions, but too little for declarations to be tried again.
    limitFiles(broker, 900_000)

    raw.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: ['t'] })
    expect((await raw.packet('unsuback')).granted).toEqual([Reason.unspecified])
    expect((await connect(true))[1]).toBe(Reason.quotaExceeded)

    const hasQueue = (): Promise<boolean> =>
      exists(clients, (each) => each.checkQueue(sessionQueue('c')))
    expect(await hasQueue()).toBe(true)
    limitFiles(broker, undefined)
    await expect.poll(hasQueue).toBe(false)
    expect((await connect(true))[1]).toBe(Reason.success)
  },
)

test.skipIf(!hasPrlimit)('the first retained message waits for room on a full disk', async () => {
  const broker = await start()
  const raw = await RawMqtt.connect(broker.portOf('mqtt'), 5)
  raw.send(connectPacket(5, { clientId: 'c' }))
  await raw.packet('connack')
  limitFiles(broker, 0)
  raw.send({
    cmd: 'publish',
    topic: 't',
    payload: 'p',
    qos: 1,
    messageId: 1,
    retain: true,
    dup: false,
  })
  await printed(broker, 'the disk refuses the metadata')
  limitFiles(broker, undefined)
  await raw.packet('puback')
  raw.send({ cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: 't', qos: 0 }] })
  await raw.packet('suback')
  expect(`${(await raw.packet('publish')).payload}`).toBe('p')
})
