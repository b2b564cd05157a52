// Real clients at a broker whose counters are where billions of messages or declarations would leave them.

import { once } from 'node:events'
import type { GetMessage } from 'amqplib'
import { connect } from 'amqplib'
import { connectAsync } from 'mqtt'
import rhea from 'rhea'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createBroker } from '../../core/embedded/index.ts'
import { ConfirmTracker } from '../../core/model/confirm/confirm-tracker.ts'
import { Unacked } from '../../core/model/queue/unacked.ts'
import { UnconfirmedQueue } from '../../gateways/amqp10/session/unconfirmed.ts'
import { AwaitedConfirms } from '../../gateways/mqtt/session/awaited-confirms.ts'
import { idMax } from '../../shared/topology/id-range.ts'
import { Topology } from '../../shared/topology/topology.ts'
import { HttpApi } from '../support/http-api.ts'
import { connectRhea, discardRhea } from '../support/rhea-client.ts'
import { within } from '../support/wait.ts'

/** Sets fields of each object of a class, before one of these methods is next called on it. */
function preset(
  { prototype }: { prototype: object },
  methods: readonly string[],
  fields: object,
): void {
  const seen = new WeakSet<object>()
  for (const method of methods) {
    const original = Reflect.get(prototype, method)
    Reflect.set(prototype, method, function (this: object, ...args: unknown[]) {
      if (!seen.has(this)) {
        expect(Object.keys(this)).toEqual(expect.arrayContaining(Object.keys(fields)))
        seen.add(Object.assign(this, fields))
      }
      return original.apply(this, args)
    })
    onTestFinished(() => void Reflect.set(prototype, method, original))
  }
}

async function start(first = 1) {
  preset(Unacked, ['push'], { next: first | 0 })
  preset(ConfirmTracker, ['push', 'nextSequence'], { base: first | 0, next: first | 0 })
  preset(UnconfirmedQueue, ['push'], { sequence: first | 0 })
  preset(AwaitedConfirms, ['push'], { oldest: first, confirmed: first, next: first })
  const broker = await createBroker({
    settings: { 'mqtt.disconnect_on_unauthorized': false },
  })
  const host = '127.0.0.1'
  const amqp091 = (await connect(broker.url, { noDelay: true })).on('error', () => {})
  const channel = (await amqp091.createConfirmChannel()).on('error', () => {})
  const amqp10 = connectRhea({ host, port: Number(new URL(broker.url).port) })
  const device = await connectAsync(broker.urls.mqtt, {
    protocolVersion: 5,
    clientId: 'device',
    clean: false,
    properties: { sessionExpiryInterval: 999 },
  })
  onTestFinished(async () => {
    discardRhea(amqp10)
    device.end(true)
    await broker.close()
  })
  await channel.assertQueue('q')
  await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } })
  const get = async (): Promise<GetMessage> => {
    channel.sendToQueue('q', Buffer.of())
    return (await channel.get('q')) || expect.unreachable()
  }
  const api = new HttpApi({ host, portOf: () => Number(new URL(broker.urls.http).port) })
  const allSettled = () =>
    expect.poll(() => broker.queues().filter(({ unacked }) => unacked > 0)).toEqual([])
  return { channel, amqp10, device, api, get, allSettled }
}

const count = 6

describe.each([2 ** 31 - 3, 2 ** 32 - 3])('after %i messages on a channel', (first) => {
  test('AMQP 0-9-1 can acknowledge what it gets', async () => {
    const { channel, get, allSettled } = await start(first)
    for (let i = 0; i < count; i++) channel.ack(await get())
    await channel.waitForConfirms()
    await allSettled()
  })

  test('AMQP 1.0 hears of each message that is refused', async () => {
    const sender = (await start(first)).amqp10.open_sender({ target: {} as never })
    const outcomes: string[] = []
    for (const outcome of ['accepted', 'rejected']) sender.on(outcome, () => outcomes.push(outcome))
    await once(sender, 'sendable')
    for (let i = 0; i < count; i++) sender.send({ to: '/exchanges/missing/key', body: '' })
    await expect.poll(() => outcomes).toHaveLength(count)
    expect(outcomes).not.toContain('accepted')
  })

  test('messages that a filter of AMQP 1.0 leaves out are settled', async () => {
    const { amqp10, channel, allSettled } = await start(first)
    const filter = { 'sql-filter': rhea.types.wrap_described(`n = ${count}`, 0x120) }
    const receiver = amqp10.open_receiver({ source: { address: '/queues/s', filter } })
    await once(receiver, 'receiver_open')
    for (let n = 1; n <= count; n++) channel.sendToQueue('s', Buffer.of(), { headers: { n } })
    expect((await once(receiver, 'message'))[0].message.application_properties).toEqual({
      n: count,
    })
    await allSettled()
  })

  test('MQTT hears of each message that is refused', async () => {
    const { api, device } = await start(first)
    await api.put('/topic-permissions/%2F/guest', { exchange: 'amq.topic', write: '^$', read: '' })
    for (let i = 0; i < count; i++)
      await expect(device.publishAsync('t', '', { qos: 1 })).rejects.toThrow('Not authorized')
  })

  test('MQTT completes each publish of QoS 2', async () => {
    const { device, allSettled } = await start(first)
    for (let i = 0; i < count; i++)
      await within('PUBCOMP comes', device.publishAsync('t', '', { qos: 2 }))
    await allSettled()
  })

  test('MQTT settles each delivery', async () => {
    const { device, allSettled } = await start(first)
    await device.subscribeAsync('t', { qos: 1 })
    for (let i = 0; i < count; i++) await device.publishAsync('t', '', { qos: 1 })
    await allSettled()
  })
})

test('a channel that holds a delivery behind two billion others is closed before ids repeat', async () => {
  const { channel, get } = await start()
  await get()
  preset(Unacked, ['push'], { next: 2 ** 31 - 1000 })
  const closed = once(channel, 'error')
  await expect(async () => {
    for (let i = 0; i < 100; i++) channel.ack(await get())
  }).rejects.toThrow()
  expect(String(await closed)).toMatch(/406.*timed out/)
})

test('when the ids for queues are used up, declarations go on', async () => {
  const { channel } = await start()
  preset(Topology, ['apply'], { lastId: idMax - 1 })
  for (const queue of ['early', 'last', 'more']) await channel.assertQueue(queue)
  channel.sendToQueue('more', Buffer.from('kept'))
  expect(await channel.get('more')).toMatchObject({ content: Buffer.from('kept') })
  expect(await channel.get('q')).toBe(false)
})
