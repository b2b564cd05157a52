// What is left of a session when its client goes.

import { expect, test } from 'vitest'
import { Reason } from '../../../../gateways/mqtt/codec/constants.ts'
import { mqtt } from '../../../../gateways/mqtt/index.ts'
import { sessionQueue, sharedQueue } from '../../../../gateways/mqtt/mapping/topic.ts'
import { Record } from '../../../../shared/bus/wire.ts'
import type { Refusal } from '../../../../shared/errors.ts'
import { MqttRig } from './session-rig.ts'

function deleted(rig: MqttRig): unknown[] {
  return rig.askedOf('queueDelete').map(({ queue }) => queue)
}

test('a client that ends its session at the end has all of its queues deleted', () => {
  const rig = new MqttRig().login(false)
  rig.subscribe('q', 1)
  rig.publish(2, 'somewhere', 'once')
  const declared = rig.askedOf('queueDeclare').map(({ queue }) => queue)
  expect(declared).toContain(sessionQueue('device'))
  expect(declared.length).toBeGreaterThan(1)
  rig.send({ cmd: 'disconnect', properties: { sessionExpiryInterval: 0 } })
  expect(deleted(rig).sort()).toEqual(declared.sort())
  expect(rig.asked.at(-1)?.op).toBe('closeConnection')
})

test('the queue of a shared subscription is deleted when its last member ends', () => {
  const rig = new MqttRig().login()
  rig.subscribe('$share/group/q', 1)
  rig.send({ cmd: 'disconnect' })
  const ops = rig.asked.map(({ op }) => op).filter((op) => op !== 'keyValueScan')
  expect(deleted(rig)).toEqual([sharedQueue({ group: 'group', filter: 'q' })])
  // A queue that is consumed would be in use, and not deleted.
  expect(ops.slice(-3)).toEqual(['cancel', 'queueDelete', 'closeConnection'])
})

test('a session that goes on keeps its queues', () => {
  const rig = new MqttRig().login(false)
  rig.subscribe('q', 1)
  rig.send({ cmd: 'disconnect' })
  expect(deleted(rig)).toEqual([])
  expect(rig.askedOf('closeConnection')).toHaveLength(1)
})

test('a retained will is stored with its payload, without waiting for an answer at a shutdown', () => {
  const rig = new MqttRig()
  const will = { topic: 'status', payload: Buffer.from('offline'), retain: true }
  rig.send({ cmd: 'connect', protocolVersion: 5, clientId: 'device', username: 'guest', will })
  rig.answers.set('checkAccess', () => undefined)
  rig.asked.length = 0
  rig.session.onShutdown('stopped')
  rig.settle()
  const rows = rig.askedOf('keyValueWrite').flatMap(({ rows }) => rows as [Buffer, Buffer][])
  expect(rows.map(([, value]) => Buffer.from(value).toString().slice(-7))).toEqual(['offline'])
})

test('the rows of a session reach the store before its client id is free', () => {
  const rig = new MqttRig().login(false)
  rig.answers.set('keyValueWrite', () => undefined)
  rig.send({ cmd: 'disconnect' })
  const asked = rig.asked.map(({ op, table }) => table ?? op)
  expect(asked).toEqual(['mqtt.due', 'mqtt.session', 'closeConnection'])
})

function leftDuringQos2(): MqttRig {
  const rig = new MqttRig().login(false)
  rig.publish(2, 'somewhere', 'once')
  rig.send({ cmd: 'disconnect' })
  expect(rig.askedOf('closeConnection')).toEqual([])
  return rig
}

test('the id of a rejected publish is removed before the close, even if it comes late', () => {
  const rig = leftDuringQos2()
  rig.shards[0]?.writeWords(Record.confirm, [1, 1, 1])
  rig.drain()
  rig.settle()
  expect(rig.askedOf('closeConnection')).toEqual([])
  for (const entry of rig.published()) rig.deliver(1, 1, entry)
  rig.drain()
  rig.settle()
  expect(rig.ofType(Record.settle)).toHaveLength(1)
  expect(rig.askedOf('closeConnection')).toHaveLength(1)
  expect(rig.told).toEqual([])
})

function refuse(rig: MqttRig, sequence: number, reason: Refusal['reason']): void {
  rig.shards[0]?.event({ event: 'publishRefused', channel: 1, sequence, error: { reason } })
  rig.shards[0]?.writeWords(Record.confirm, [1, 1, 0])
  rig.drain()
  rig.settle()
}

test('the close does not wait for the id of a publish that was refused on full disks', () => {
  const rig = new MqttRig().login(false)
  rig.write(rig.publishBytes('somewhere', 'once', 2))
  refuse(rig, 0, 'diskFull')
  expect(rig.told).toMatchObject([{ reasonCode: Reason.quotaExceeded }])
  rig.send({ cmd: 'disconnect' })
  expect(rig.askedOf('closeConnection')).toHaveLength(1)
})

test('the close does not wait for a late id that came while a forbidden publish had its number', () => {
  const rig = new MqttRig().login(false)
  const packet = rig.publishBytes('somewhere', 'once', 2)
  rig.write(packet)
  rig.shards[0]?.writeWords(Record.confirm, [1, 1, 1])
  rig.drain()
  rig.write(packet)
  for (const entry of rig.published().slice(0, 1)) rig.deliver(1, 1, entry)
  refuse(rig, 1, 'access')
  expect(rig.told).toMatchObject([
    { reasonCode: Reason.quotaExceeded },
    { reasonCode: Reason.notAuthorized },
  ])
  rig.send({ cmd: 'disconnect' })
  expect(rig.ofType(Record.settle)).toHaveLength(1)
  expect(rig.askedOf('closeConnection')).toHaveLength(1)
})

test('a confirm that never comes does not keep the client id for ever', () => {
  const rig = leftDuringQos2()
  rig.now += 5000
  mqtt.startBackground?.(rig.port, rig.host.log, {}, rig.host).onDeadline(rig.now)
  rig.settle()
  expect(rig.askedOf('closeConnection')).toHaveLength(1)
})
