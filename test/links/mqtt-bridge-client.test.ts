import { generate } from 'mqtt-packet'
import { expect, test } from 'vitest'
import type { ClientSocket } from '../../gateways/links/ends/client-socket.ts'
import { MqttClient } from '../../gateways/links/mqtt-bridge/client.ts'

test('a bridge does not parse a control packet that has room for names which V8 does not hash', () => {
  const properties = { userProperties: { ['a'.repeat(16_384)]: 'v' } }
  const packet = generate({ cmd: 'disconnect', reasonCode: 0, properties }, { protocolVersion: 5 })
  expect(() => new MqttClient({} as ClientSocket, 5).onBytes(packet)).toThrow('16383 are allowed')
})
