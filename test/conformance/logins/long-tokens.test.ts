// A token that is too long for the first frames of a connection. The log has to name the setting that helps.

import { connect } from 'node:net'
import rhea from 'rhea'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Broker } from '../../support/broker.ts'
import { startWarren } from '../../support/broker.ts'
import { eventually } from '../../support/wait.ts'
import { connectAmqp } from './actions.ts'

const login = { username: 'app', password: 'token'.repeat(2000) }
let broker: Broker

beforeAll(async () => {
  broker = await startWarren({ listen: ['stream'] })
})
afterAll(() => broker.stop())

function logAdvises(protocol: string, setting: string): Promise<unknown> {
  const advice = new RegExp(`${protocol} connection .* long token, raise ${setting}`)
  return eventually('the log gives advice', () => advice.test(broker.process?.output() ?? ''))
}

it('AMQP 0-9-1', async () => {
  await expect(connectAmqp(broker, login)).rejects.toThrow()
  await logAdvises('AMQP', 'initial_frame_max')
})

it('AMQP 1.0', async () => {
  const container = rhea.create_container().on('disconnected', () => {})
  container.connect({ host: broker.host, port: broker.port, reconnect: false, ...login })
  await logAdvises('AMQP 1.0', 'initial_frame_max')
})

it('the stream protocol', async () => {
  const frame = Buffer.alloc(4 + login.password.length)
  frame.writeUInt32BE(login.password.length)
  connect(broker.portOf('stream'), broker.host)
    .on('error', () => {})
    .end(frame)
  await logAdvises('stream', 'stream.initial_frame_max')
})
