// In a cluster with several leaders, an earlier connection can outlast its client id at the registry.

import { expect, test } from 'vitest'
import { MqttRig } from './session-rig.ts'

function enter(clean: boolean): MqttRig {
  const rig = new MqttRig({ shards: 4, settings: { 'cluster.leaders': 2 } })
  rig.answers.set('takeClientId', ({ shard }) => (shard === 0 ? { taken: true } : undefined))
  rig.enter(clean)
  return rig
}

test('a durable session begins when each shard of the other leaders has given it its client id', () => {
  const rig = enter(false)
  expect(rig.askedOf('takeClientId').map(({ shard }) => shard)).toEqual([0, 1, 3])
  rig.answer('takeClientId', { taken: true })
  expect(rig.told).toEqual([])
  rig.answer('takeClientId', { taken: true })
  expect(rig.told).toMatchObject([{ cmd: 'connack' }])
})

test('a clean session needs only the registry', () => {
  expect(enter(true).told).toMatchObject([{ cmd: 'connack' }])
})
