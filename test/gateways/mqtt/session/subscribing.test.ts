// Subscriptions that have to wait before their SUBACK: for the disk, or because they are thousands.

import type { Packet } from 'mqtt-packet'
import { expect, test } from 'vitest'
import { filtersMax } from '../../../../gateways/mqtt/codec/constants.ts'
import { filtersPerBatch } from '../../../../gateways/mqtt/session/sequence.ts'
import { levelsMax } from '../../../../gateways/mqtt/session/subscription.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import { placeQueue } from '../../../../shared/placement.ts'
import { MqttRig } from './session-rig.ts'

test('a message that is queued while the session is being saved reaches the client', () => {
  const rig = new MqttRig().login(false)
  rig.answers.set('keyValueWrite', () => undefined)
  rig.subscribe('a/#', 1)
  // The record has to name the queue before that is declared.
  expect(rig.askedOf('queueDeclare')).toEqual([])
  rig.answer('keyValueWrite', {})
  const slot = rig.asked.find(({ op }) => op === 'consume')?.['consumer'] as number
  const exchangeAndKey = '\x09amq.topic\x03a.b'
  rig.deliver(slot, 1, { exchangeAndKey, extra: '', props: '\0\0', body: Buffer.from('early') })
  rig.drain()
  expect(rig.told).toMatchObject([{ cmd: 'publish', topic: 'a/b' }])

  // The record is saved again, and then the subscription.
  rig.answer('keyValueWrite', {})
  expect(rig.told).toHaveLength(1)
  rig.answer('keyValueWrite', {})
  expect(rig.told[1]).toMatchObject({ cmd: 'suback', granted: [1] })
})

test('a session that ends with this connection takes up the queue of an interrupted SUBSCRIBE', () => {
  const rig = new MqttRig()
  const record = JSON.stringify({ expirySeconds: 3600, mayHaveQueue: true })
  rig.answers.set('keyValueGet', ({ table }) => ({
    values: [table === 'mqtt.session' ? Buffer.from(record) : null],
  }))
  rig.send({ cmd: 'connect', protocolVersion: 5, clean: false, clientId: 'device' })
  rig.subscribe('a', 1)
  expect(rig.askedOf('queueDeclare')).toMatchObject([{ exclusive: false }])
})

test.each([
  ['queueBind', 2, 1],
  ['consume', 2, 1],
  ['queueBind', 100, 128],
])('if %s finds no shared queue %i times, the subscription gets %i', (op, times, code) => {
  const rig = new MqttRig().login()
  rig.answers.set(op, () =>
    rig.askedOf('queueDeclare').length <= times ? { error: { reason: 'notFound' } } : {},
  )
  rig.subscribe('$share/all/topic', 1)
  expect(rig.told).toMatchObject([{ cmd: 'suback', granted: [code] }])
})

const filters = (count: number, end = '#'): string[] =>
  Array.from({ length: count }, (_, i) => `${i}/${end}`)
const subscribeTo = (rig: MqttRig, topics: string[]): void =>
  rig.send({
    cmd: 'subscribe',
    messageId: 1,
    subscriptions: topics.map((topic) => ({ topic, qos: 0 })),
  })
const countOf = (rig: MqttRig, name: string): number =>
  rig.asked.filter(({ op }) => op === name).length

test('the shards get the filters of a SUBSCRIBE in batches, and the client gets their answers in order', () => {
  const rig = new MqttRig().login()
  const permit = rig.answers.get('checkAccess') ?? expect.unreachable()
  rig.answers.set('checkAccess', () => undefined)
  subscribeTo(rig, [...filters(3 * filtersPerBatch), '#/invalid', 'last'])
  expect(countOf(rig, 'bindSubscription')).toBe(filtersPerBatch)
  rig.answers.set('checkAccess', permit)
  rig.answer('checkAccess', { refused: [] })
  const granted = [...new Array(3 * filtersPerBatch).fill(0), 0x8f, 0]
  expect(rig.told).toMatchObject([{ cmd: 'suback', granted }])
})

test.each([
  { cmd: 'disconnect' },
  { cmd: 'unsubscribe', messageId: 2, unsubscriptions: filters(3 * filtersPerBatch) },
] satisfies Packet[])(
  'filters are removed in batches, with other work in between: $cmd',
  (packet) => {
    const rig = new MqttRig().login()
    subscribeTo(rig, filters(3 * filtersPerBatch))
    const steps: (() => void)[] = []
    rig.port.afterWrites = (step) => void steps.push(step)
    rig.send(packet)
    for (let batches = 1; batches <= 3; batches++) {
      expect(countOf(rig, 'unbindSubscription')).toBe(batches * filtersPerBatch)
      steps.shift()?.()
      rig.settle()
    }
    expect(steps).toEqual([])
  },
)

test('beyond a bridge, the filters of a client that has left are removed as fast as the shard reads', () => {
  const rig = new MqttRig({ isBridged: true }).login()
  for (const filter of filters(30, 'a'.repeat(16_000))) subscribeTo(rig, [filter])
  rig.answers.set('sync', ({ channel }) => (channel === -1 ? undefined : {}))
  rig.send({ cmd: 'disconnect' })
  expect(countOf(rig, 'unbindSubscription')).toBeLessThan(15)
  rig.answers.delete('sync')
  rig.answer('sync', {})
  expect(countOf(rig, 'unbindSubscription')).toBe(30)
})

test('thousands of filters that need no shard are answered, up to a limit', () => {
  const rig = new MqttRig().login()
  subscribeTo(rig, filters(20_000, '#/invalid'))
  rig.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: filters(20_000) })
  subscribeTo(rig, new Array(filtersMax + 1).fill('a'))
  expect(rig.told).toMatchObject([
    { cmd: 'suback', granted: { length: 20_000 } },
    { cmd: 'unsuback', granted: { length: 20_000 } },
    { cmd: 'disconnect', reasonCode: 0x97 },
  ])
})

test('a filter is refused if the session has too many levels, until it unsubscribes from another', () => {
  const rig = new MqttRig().login()
  const deepest = filters(levelsMax / 1000, `${'/'.repeat(998)}#`)
  subscribeTo(rig, deepest)
  subscribeTo(rig, ['more', ...deepest.slice(0, 1)])
  rig.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: deepest.slice(0, 1) })
  subscribeTo(rig, ['more'])
  expect(rig.told).toMatchObject([
    { granted: deepest.map(() => 0) },
    { granted: [0x97, 0] },
    { cmd: 'unsuback' },
    { granted: [0] },
  ])
  expect(rig.lines.filter((line) => line.includes('subscriptions are refused'))).toHaveLength(1)
})

test('a filter with a thousand levels is a batch by itself', () => {
  const rig = new MqttRig().login()
  rig.answers.set('checkAccess', () => undefined)
  subscribeTo(rig, filters(3, `${'a/'.repeat(998)}#`))
  expect(countOf(rig, 'bindSubscription')).toBe(1)
})

test.each(['repeated', 'ended'])(
  '%s subscriptions do not pile up behind retained messages that wait',
  (kind) => {
    const rig = new MqttRig().login()
    const findNothing = rig.answers.get('keyValueScan') ?? expect.unreachable()
    rig.answers.set('keyValueScan', () => undefined)
    subscribeTo(rig, ['first/#', 'kept/#'])
    for (let round = 0; round < 25; round++) {
      const topics = filters(100, kind === 'ended' ? `${round}/#` : '#')
      subscribeTo(rig, topics)
      if (kind === 'ended') rig.send({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: topics })
    }
    subscribeTo(rig, ['last/#'])
    rig.answers.set('keyValueScan', findNothing)
    rig.answer('keyValueScan', { rows: [], next: null })
    for (let i = 0; i < 30; i++) rig.settle()
    const searched = rig.askedOf('keyValueScan').map(({ filter }) => filter)
    expect(searched).toEqual(expect.arrayContaining(['kept/#', 'last/#']))
    expect(searched.length).toBeLessThan(1300)
  },
)

const stranger = { onDeliver: (): void => {}, onCancelled: (): void => {} }
const slotIn = (rig: MqttRig, name: string, field: string): number =>
  rig.asked.find(({ op }) => op === name)?.[field] as number

test('nobody gets the slot for QoS 0 of a deleted vhost, to which another shard may still send', () => {
  const rig = new MqttRig({ shards: 2 }).login()
  rig.subscribe('a', 0)
  const consumer = slotIn(rig, 'openSubscription', 'subscription')
  rig.shards[0]?.event({ event: 'consumerCancelled', consumer })
  rig.drain()
  expect(rig.port.consumers.add(stranger)).toBeGreaterThan(consumer)
})

test('a consumer whose queue is deleted keeps its slot until its cancel is answered', () => {
  const rig = new MqttRig().login()
  rig.subscribe('$share/g/b', 1)
  rig.answers.set('cancel', () => undefined)
  rig.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: ['$share/g/b'] })
  const consumer = slotIn(rig, 'cancel', 'consumer')
  rig.shards[0]?.event({ event: 'consumerCancelled', consumer })
  rig.drain()
  expect(rig.port.consumers.add(stranger)).not.toBe(consumer)
  rig.answer('cancel', {})
  expect(rig.port.consumers.add(stranger)).toBe(consumer)
})

test('an UNSUBSCRIBE that goes on after its connection has closed cancels nobody', () => {
  const rig = new MqttRig().login(false)
  const unsubscriptions = ['a', '$share/g/b']
  for (const filter of unsubscriptions) rig.subscribe(filter, 1)
  rig.answers.set('keyValueWrite', () => undefined)
  rig.send({ cmd: 'unsubscribe', messageId: 3, unsubscriptions })
  rig.session.onClosed(new Error('reset'))
  rig.settle()
  rig.answers.delete('keyValueWrite')
  expect(countOf(rig, 'closeConnection')).toBe(1)
  rig.answer('keyValueWrite', {})
  expect(countOf(rig, 'cancel')).toBe(0)
})

test('a delivery of a shared subscription that has ended is settled on its own shard', () => {
  const rig = new MqttRig({ shards: 2 }).login()
  const message = {
    exchangeAndKey: '\x09amq.topic\x01t',
    extra: '',
    props: '\0\0',
    body: Buffer.of(),
  }
  const shards = Array.from({ length: 8 }, (_, i) => {
    rig.subscribe(`$share/${i}/t`, 1)
    const { consumer, queue } = rig.askedOf('consume').at(-1) ?? expect.unreachable()
    const shard = placeQueue('/', queue as string, 2)
    rig.deliver(consumer as number, 10 * i + 1, message, 0, shard)
    rig.drain()
    rig.send({ cmd: 'unsubscribe', messageId: 1, unsubscriptions: [`$share/${i}/t`] })
    return shard
  })
  rig.write(rig.pubacks(8))
  const settled = rig.records.filter(({ type }) => type === Record.settle)
  expect(settled.map(({ shard }) => shard).sort()).toEqual(shards.sort())
  expect(new Set(shards).size).toBe(2)
})
