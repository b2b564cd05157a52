// The first subscription of a durable session, which has to wait for the disk before its SUBACK.

import { expect, test } from 'vitest'
import { MqttRig } from './session-rig.ts'

test('a message that is queued while the session is being saved reaches the client', () => {
  const rig = new MqttRig().login(false)
  rig.answers.set('keyValueWrite', () => undefined)
  rig.subscribe('a/#', 1)
  const slot = rig.asked.find(({ op }) => op === 'consume')?.['consumer'] as number
  const exchangeAndKey = '\x09amq.topic\x03a.b'
  rig.deliver(slot, 1, { exchangeAndKey, extra: '', props: '\0\0', body: Buffer.from('early') })
  rig.drain()
  expect(rig.told).toMatchObject([{ cmd: 'publish', topic: 'a/b' }])

  // The record that names the queue, and then the subscription.
  rig.answer('keyValueWrite', {})
  expect(rig.told).toHaveLength(1)
  rig.answer('keyValueWrite', {})
  expect(rig.told[1]).toMatchObject({ cmd: 'suback', granted: [1] })
})
