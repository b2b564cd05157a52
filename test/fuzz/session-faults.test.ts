// Injects exceptions into real sessions of all protocols, at one call after the other. The node has to go
// on, keep nothing of the failed connection, and serve the next clients.

import { connect } from 'amqplib'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { createBroker } from '../../core/embedded/index.ts'
import { BusChannel } from '../../gateways/bus/bus-channel.ts'
import { BlockOutbox } from '../../gateways/host/outbox.ts'
import { Subscribing } from '../../gateways/mqtt/session/subscribing.ts'
import { isNightly } from '../support/nightly.ts'
import { Client, encodeSteps } from './input.ts'
import { Player, SessionFault } from './player.ts'
import { seeds, steps } from './seeds.ts'

const player = await Player.create()
afterAll(() => player.close())
const inputs = seeds()

/** At night, faults are injected into all conversations. */
const names = [...inputs.keys()].filter((name) =>
  isNightly ? !/pipelined|with-login/.test(name) : /^(\w+)-to-\1$/.test(name),
)

/** Makes a method throw when `countdown` reaches 0. */
function inject<T extends object>(owner: T, method: keyof T, fault: { countdown: number }): void {
  const original = owner[method] as () => unknown
  function failing(this: T, ...given: unknown[]): unknown {
    if (--fault.countdown === 0) throw new TypeError('injected')
    return Reflect.apply(original, this, given)
  }
  Object.assign(owner, { [method]: failing })
  onTestFinished(() => void Object.assign(owner, { [method]: original }))
}

test.each(names)('an exception anywhere in %s costs only a connection', (name) => {
  const fault = { countdown: 0 }
  inject(BlockOutbox.prototype, 'reserve', fault)
  inject(BusChannel.prototype, 'announce', fault)
  let survived = 0
  for (let call = 1; fault.countdown <= 0; call++) {
    fault.countdown = call
    try {
      player.play(inputs.get(name) as Buffer)
    } catch (error) {
      if (!(error instanceof SessionFault && error.message.includes('injected'))) throw error
      survived++
    }
  }
  fault.countdown = 0
  expect(survived).toBeGreaterThan(0)
  expect(player.play(inputs.get('amqp10-to-mqtt5') as Buffer).received[Client.mqtt5]).toContain(
    'payload',
  )
})

test('a session that fails while its client says goodbye is closed on the shards all the same', () => {
  inject(Subscribing.prototype, 'close', { countdown: 1 })
  expect(() => player.play(encodeSteps(steps(Client.mqtt3, [Buffer.of(0xe0, 0)])))).toThrow(
    SessionFault,
  )
})

test('a real client whose delivery fails is cut off, and another one gets the message', async () => {
  const logged: object[] = []
  const broker = await createBroker({ onLog: (line) => logged.push(line) })
  onTestFinished(broker.close)
  const open = async () =>
    (await connect(broker.url, { noDelay: true })).on('error', () => {}).createChannel()
  const [victim, other] = [await open(), await open()]
  await victim.assertQueue('q')
  await victim.consume('q', () => {})
  inject(BlockOutbox.prototype, 'reserve', { countdown: 1 })
  other.sendToQueue('q', Buffer.from('m'))
  await new Promise((resolve) => victim.once('close', resolve))
  const message = await new Promise((resolve) => void other.consume('q', resolve))
  expect(message).toMatchObject({ content: Buffer.from('m'), fields: { redelivered: true } })
  expect(logged).toContainEqual(expect.objectContaining({ code: 'internal_error' }))
})
