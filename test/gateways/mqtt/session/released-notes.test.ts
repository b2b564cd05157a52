// The note that a client has received a message of QoS 2 has to stay as long as the message can come again.

import { expect, test } from 'vitest'
import { MqttRig } from './session-rig.ts'

const json = (value: object): Buffer => Buffer.from(JSON.stringify(value))

/** Resumes a session with such a note for packet id 1, whose message is still in its queue. */
function resume(filter: string): MqttRig {
  const rig = new MqttRig()
  const position = Buffer.alloc(8)
  position.writeDoubleBE(1)
  const rows = new Map<unknown, Buffer[][]>([
    ['mqtt.released', [[Buffer.of(0, 1), position]]],
    ['mqtt.filter', [[Buffer.from(filter), json({ name: filter, qos: 1 })]]],
  ])
  rig.answers.set('keyValueGet', () => ({ values: [json({ expirySeconds: 3600, queue: true })] }))
  rig.answers.set('keyValueScan', ({ table }) => ({ rows: rows.get(table) ?? [], next: null }))
  return rig.login(false)
}

const isNoteRemoved = (rig: MqttRig): boolean =>
  rig.askedOf('keyValueWrite').some(({ table }) => table === 'mqtt.released')

test.each([0, 1])(
  'the session’s own queue decides, with %i messages, and no shared one',
  (count) => {
    const rig = resume('$share/all/topic')
    rig.answers.set('describeQueue', ({ queue }) => ({
      messages: /shared/.test(`${queue}`) ? 0 : count,
    }))
    rig.send({ cmd: 'pubcomp', messageId: 1 })
    expect(isNoteRemoved(rig)).toBe(count === 0)
  },
)

test('the note stays if the message goes to a connection that has ended, and waits for a confirm', () => {
  const rig = resume('topic')
  rig.answers.set('describeQueue', () => undefined)
  rig.send({ cmd: 'pubcomp', messageId: 1 })
  rig.publish(2, 'topic', 'unconfirmed')
  rig.session.onClosed(undefined)
  rig.answer('describeQueue', { messages: 0 })
  expect(isNoteRemoved(rig)).toBe(false)
})
