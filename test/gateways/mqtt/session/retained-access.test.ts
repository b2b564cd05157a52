import { expect, test } from 'vitest'
import { channelRefusal } from '../../../../shared/errors.ts'
import { MqttRig } from './session-rig.ts'

const refusal = channelRefusal('access', 'ACCESS_REFUSED', 'not permitted')

test.each([
  ['all topics', null],
  ['some topics', refusal],
])(
  'a client that has lost its permission for %s stores no more retained messages',
  (_, everyTopic) => {
    const rig = new MqttRig().login()
    const retain = (): number => {
      rig.send({ cmd: 'publish', topic: 't', payload: 'p', qos: 0, dup: false, retain: true })
      return rig.asked.splice(0).filter(({ op }) => op === 'keyValueWrite').length
    }
    rig.answers.set('checkAccess', () => ({ refused: [null, null, everyTopic] }))
    expect(retain()).toBe(1)
    rig.answers.set('checkAccess', () => ({ refused: [refusal, null, everyTopic] }))
    rig.now += 1000
    expect(retain()).toBe(0)
    expect(rig.told).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x87 }])
  },
)
