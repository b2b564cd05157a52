// Inputs that are larger than any that the fuzzer makes: properties that do not fit into a slab.

import { gzipSync } from 'node:zlib'
import { generate } from 'mqtt-packet'
import { afterAll, expect, test } from 'vitest'
import { stringMap, utf8 } from '../../shared/amqp10/value.ts'
import { slabBytes } from '../../shared/bus/arena.ts'
import { encodeMethod, encodePublish } from '../support/amqp-wire.ts'
import { dataMessage, section } from '../support/amqp10-peer.ts'
import { u32 } from '../support/stream-peer.ts'
import { Client, encodeSteps, Flag } from './input.ts'
import type { Outcome } from './player.ts'
import { Player } from './player.ts'
import { manage, sender, transfer } from './seeds/amqp10.ts'
import { amqp091 } from './seeds/amqp091.ts'
import { batch, publisher } from './seeds/stream.ts'
import { declare, steps } from './seeds.ts'

const player = await Player.create()
afterAll(() => player.close())

function play(client: number, ...frames: Buffer[]): Outcome {
  return player.play(
    encodeSteps([...declare, ...steps(Client.amqp091, amqp091.consume), ...steps(client, frames)]),
  )
}

const large = Buffer.concat([
  section(0x74, stringMap({ k: utf8('a'.repeat(slabBytes)) })),
  dataMessage('payload'),
])

test('AMQP 1.0 refuses them', () => {
  const frames = Array.from({ length: 22 }, (_, i) =>
    transfer(0, large.subarray(i * 1e5, (i + 1) * 1e5), { more: i < 21 }),
  )
  expect(play(Client.amqp10, sender('/queues/q'), ...frames).received[Client.amqp10]).toContain(
    'too large',
  )
})

test('AMQP 1.0 refuses a management request of more than 256 KiB', () => {
  const part = () => transfer(0, large.subarray(0, 90_000), { more: true, settled: true })
  const { received } = play(Client.amqp10, ...manage(), part(), part(), part())
  expect(received[Client.amqp10]).toContain('maximum message size (262144 bytes)')
})

test('a stream gives such a message to other protocols as a body', () => {
  const entry = Buffer.concat([u32(large.length), large])
  const { received } = play(Client.stream, publisher, batch(1, 1, gzipSync(entry), entry.length))
  expect(received[Client.amqp091]?.includes('payload')).toBe(true)
})

test('STOMP leaves room for the headers that the broker adds', () => {
  const frame = Buffer.from(`SEND\ndestination:/topic/t\nk:${'a'.repeat(slabBytes - 100)}\n\n\0`)
  expect(play(Client.stomp, frame).complaints.join()).toContain('too large')
})

test('MQTT refuses thousands of user properties', () => {
  const properties = { userProperties: { k: new Array(5000).fill('') } }
  const packet = generate(
    { cmd: 'publish', topic: 't', payload: '', qos: 0, dup: false, retain: false, properties },
    { protocolVersion: 5 },
  )
  expect(play(Client.mqtt5, packet).complaints.join()).toContain('too many user properties')
})

test('a dead letter whose history outgrows a slab is dropped', () => {
  const chain = Array.from({ length: 40 }, (_, i) => [
    encodeMethod(1, 'exchange.declare', { exchange: `e${i}`, type: 'fanout' }),
    encodeMethod(1, 'queue.declare', {
      queue: `q${i}`,
      arguments: {
        'x-max-length': 0,
        'x-dead-letter-exchange': i < 39 ? `e${i + 1}` : 'amq.topic',
      },
    }),
    encodeMethod(1, 'queue.bind', { queue: `q${i}`, exchange: `e${i}` }),
  ])
  const send = (CC: string[]): boolean => {
    const message = encodePublish(1, { exchange: 'e0' }, Buffer.from('payload'), {
      headers: { CC },
    })
    return play(Client.amqp091 | Flag.raw, ...chain.flat(), message)
      .received.join()
      .includes('payload')
  }
  expect(send(['c'])).toBe(true)
  expect(send(Array.from({ length: 250 }, (_, i) => `${i}`.padEnd(255)))).toBe(false)
})
