// A session is resumed while messages of QoS 2 are under way. The shards answer late, as busy or distant ones do.

import { expect, test } from 'vitest'
import type { Entry } from '../../../shared/bus/fake-shard.ts'
import { MqttRig } from './session-rig.ts'

const packet = {
  cmd: 'publish',
  topic: 't',
  payload: 'first',
  qos: 2,
  messageId: 1,
  dup: true,
} as const
const pubrec = { cmd: 'pubrec', messageId: 1 } as const

/** The message as an earlier connection has put it into the queues. */
function earlierMessage(): Entry {
  const rig = new MqttRig().login(false)
  rig.send({ ...packet, retain: false })
  return rig.published()[0] as Entry
}

function deliverTo(rig: MqttRig, tag: string, count = 1): void {
  const consumers = rig.askedOf('consume').filter((each) => each['tag'] === tag)
  for (const { consumer, shard } of consumers.slice(0, count))
    rig.deliver(consumer as number, 1, earlierMessage(), 0, shard)
  rig.drain()
  rig.settle()
}

/** Resumes a session whose last message has reached so many of two shards. Requests of the op `late` get no answer. */
function resume(reached: number, late = ''): MqttRig {
  const rig = new MqttRig({ shards: 2 })
  const record = Buffer.from(JSON.stringify({ expirySeconds: 3600, received: true }))
  let declared = 0
  rig.answers.set('keyValueGet', ({ table }) => ({
    values: [table === 'mqtt.session' ? record : null],
  }))
  rig.answers.set('queueDeclare', () => ({ messages: declared++ < reached ? 1 : 0 }))
  rig.answers.set(late, () => undefined)
  rig.enter(false)
  deliverTo(rig, 'received', reached)
  return rig
}

const takeTold = (rig: MqttRig): string[] => rig.told.splice(0).map(({ cmd }) => cmd)

test('a client is accepted when what its last connection has done is on the disk of each shard', () => {
  const rig = resume(2, 'sync')
  rig.answer('sync', {})
  expect(takeTold(rig)).toEqual([])
  rig.answer('sync', {})
  expect(takeTold(rig)).toEqual(['connack'])
})

test('a client is accepted even if it may no longer read its packet ids', () => {
  const rig = resume(2, 'queueBind')
  for (const _ of rig.askedOf('queueBind')) rig.answer('queueBind', { error: { text: 'refused' } })
  expect(takeTold(rig)).toEqual(['connack'])
})

test('a client may hang up while its record is being saved', () => {
  const rig = resume(0, 'keyValueWrite')
  rig.session.onClosed(undefined)
  rig.settle()
  for (const _ of rig.askedOf('keyValueWrite')) rig.answer('keyValueWrite', {})
  expect(takeTold(rig)).toEqual([])
})

test('a new message waits until a shard has stored the one that it lacked', () => {
  const rig = resume(1)
  rig.answers.set('sync', () => undefined)
  rig.send({ ...packet, retain: false })
  rig.send({ ...packet, retain: false, messageId: 2, payload: 'second' })
  expect(rig.bodies()).toEqual(['first'])
  expect(rig.askedOf('sync').at(-1)).not.toHaveProperty('atOnce')
  rig.answer('sync', {})
  expect(rig.bodies()).toEqual(['first', 'second'])
})

test('a repeated message that all shards have is still retained before its PUBREC', () => {
  const rig = resume(2)
  rig.answers.set('checkAccess', () => ({ refused: [null, null] }))
  rig.answers.set('keyValueWrite', () => undefined)
  for (let i = 0; i < 2; i++) rig.send({ ...packet, retain: true })
  expect(takeTold(rig)).toEqual(['connack'])
  rig.answer('keyValueWrite', {})
  expect([takeTold(rig), rig.bodies()]).toEqual([['pubrec'], []])
  expect(
    rig.askedOf('keyValueWrite').filter(({ table }) => table === 'mqtt.retained'),
  ).toHaveLength(1)
})

test('a PUBREC that comes before its message is repeated gets no PUBREL', () => {
  const rig = resume(0)
  rig.send(pubrec)
  expect(takeTold(rig)).toEqual(['connack'])
})

test('a second PUBREC does not get a PUBREL before the first is on disk', () => {
  const rig = resume(0)
  rig.subscribe(packet.topic, 2)
  deliverTo(rig, 'device')
  const messageId = rig.told.at(-1)?.messageId as number
  rig.answers.set('keyValueWrite', () => undefined)
  for (let i = 0; i < 2; i++) rig.send({ ...pubrec, messageId })
  expect(takeTold(rig)).toEqual(['connack', 'suback', 'publish'])
  rig.answer('keyValueWrite', {})
  expect(takeTold(rig)).toEqual(['pubrel'])
})
