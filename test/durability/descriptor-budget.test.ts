// Neither strangers nor users can take the file descriptors that a node needs to store messages.

import { connect } from 'node:net'
import type { ConfirmChannel } from 'amqplib'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Broker } from '../support/broker.ts'
import { printed } from '../support/broker.ts'
import { makeCertificates } from '../support/certificates.ts'
import { Clients } from '../support/clients.ts'
import { expectServed } from '../support/http-socket.ts'
import { floodAddress, openIdleSockets } from '../support/idle-sockets.ts'
import { hasPrlimit, limitOpenFiles } from '../support/open-files-limit.ts'
import { keptData, killed } from '../support/restarts.ts'

const data = keptData()
const limit = 256

async function get(broker: Broker, path: string): Promise<string> {
  const headers = { authorization: `Basic ${btoa('guest:guest')}`, connection: 'close' }
  const url = `http://${broker.host}:${broker.portOf('http')}/api${path}`
  return (await fetch(url, { headers })).text()
}

const floodedListeners = ['amqp', 'amqp/ssl', 'http', 'http/web-mqtt'] as const
type Flooded = (typeof floodedListeners)[number]

function tlsSettings(): string[] {
  const { serverCertFile, serverKeyFile, remove } = makeCertificates('guest')
  onTestFinished(remove)
  return [`ssl_options.certfile=${serverCertFile}`, `ssl_options.keyfile=${serverKeyFile}`]
}

async function start(flooded?: Flooded): Promise<[Broker, ConfirmChannel]> {
  const broker = await data.start({
    listen: flooded === 'http/web-mqtt' || flooded === 'amqp/ssl' ? ['http', flooded] : ['http'],
    settings: [
      'handshake_timeout=120s',
      'management.tcp.request_timeout=120s',
      'shards=1',
      ...(flooded === 'amqp/ssl' ? tlsSettings() : []),
    ],
  })
  limitOpenFiles(broker, limit)
  const clients = new Clients(broker)
  return [broker, await clients.confirmChannel(await clients.connect({}, { noDelay: true }))]
}

/** Writes the name of each stream into it, `rounds` times. Each round begins a segment. */
async function fill(channel: ConfirmChannel, names: readonly string[], rounds = 1): Promise<void> {
  const args = { 'x-queue-type': 'stream', 'x-stream-max-segment-size-bytes': 10 }
  for (const name of names) await channel.assertQueue(name, { arguments: args })
  for (let round = 0; round < rounds; round++) {
    for (const name of names) channel.sendToQueue(name, Buffer.from(name))
    await channel.waitForConfirms()
  }
}

const namesOf = (length: number): string[] => Array.from({ length }, (_, index) => `s${index}`)

describe.runIf(hasPrlimit)(`with ulimit -n ${limit}`, () => {
  test.each(floodedListeners)('users get in during a flood of %s', async (protocol) => {
    const [broker, channel] = await start(protocol)
    const closed = await openIdleSockets(broker.portOf(protocol), limit + 50)
    await expect.poll(closed).toBeGreaterThan(50)
    await printed(broker, 'connections without a login are closed')
    // These would need more than the flood has left.
    await fill(channel, namesOf(60))
    await new Clients(broker).roundTrip()
    expect(await get(broker, '/whoami')).toContain('guest')
    expect(broker.process?.output()).not.toContain('EMFILE')
  })

  test('a node that is full of users keeps them, stores messages and answers its operator', async () => {
    const [broker, channel] = await start()
    const clients = new Clients(broker)
    let closed = 0
    const connectAll = async (): Promise<void> => {
      for (let count = 0; count < limit; count++)
        (await clients.connect({}, { noDelay: true })).on('close', () => closed++)
    }
    await expect(connectAll()).rejects.toThrow()
    await printed(broker, 'new connections are refused')
    await fill(channel, namesOf(2))
    expect(await get(broker, '/problems')).toContain('From 192 on it refuses new clients')
    const operator = connect({
      host: broker.host,
      port: broker.portOf('http'),
      localAddress: floodAddress,
    })
    await expectServed(operator)
    await expect.poll(await openIdleSockets(broker.portOf('http'), 10)).toBeGreaterThan(0)
    await expectServed(operator)
    operator.destroy()
    expect(closed).toBe(0)

    limitOpenFiles(broker, 1024)
    await expect.poll(() => clients.connect().then(Boolean, () => false)).toBe(true)
  })

  test('there may be more streams than files can be open', async () => {
    const names = namesOf(limit / 2 + 10)
    const [broker, channel] = await start()
    await fill(channel, names, 2)
    expect(broker.process?.output()).not.toContain('EMFILE')
    await killed(broker)
    const [, later] = await start()
    const got: string[] = []
    await later.prefetch(10)
    const args = { 'x-stream-offset': 'first' }
    for (const name of names)
      await later.consume(name, (each) => got.push(`${each?.content}`), { arguments: args })
    await expect.poll(() => got.toSorted()).toEqual([...names, ...names].sort())
  })

  test('consumers of many streams wait, and publishers do not', async () => {
    const names = namesOf(100)
    const [broker, channel] = await start()
    await fill(channel, names)
    await channel.prefetch(1)
    const got: string[] = []
    for (const name of names) {
      const options = { arguments: { 'x-stream-offset': 'first' } }
      await channel.consume(name, () => got.push(name), options)
    }
    await printed(broker, 'too near its limit of open files')
    await fill(channel, ['other'])
    expect(broker.process?.output()).not.toContain('disk_write_failed')
    limitOpenFiles(broker, 1024)
    await expect.poll(() => got.length).toBe(names.length)
  })
})
