// A stream that has reached `stream.max_tracked_names`.

import type { ConsumeMessage } from 'amqplib'
import { connect } from 'amqplib'
import { expect, onTestFinished, test } from 'vitest'
import { Code, Key } from '../../gateways/stream/codec/commands.ts'
import { printed, startWarren } from '../support/broker.ts'
import { StreamPeer, text, u32 } from '../support/stream-peer.ts'

test('a stream with too many consumer names refuses only new ones', async () => {
  const broker = await startWarren({
    listen: ['stream'],
    settings: ['stream.max_tracked_names=2000'],
  })
  onTestFinished(() => broker.stop())
  const connection = (await connect(`amqp://${broker.host}:${broker.port}`)).on('error', () => {})
  const channel = (await connection.createChannel()).on('error', () => {})
  await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } })
  await channel.prefetch(1)
  const consume = (name: string) =>
    channel.consume('s', (message) => channel.ack(message as ConsumeMessage), {
      arguments: { 'x-stream-consumer-name': name },
    })
  await channel.cancel((await consume('early')).consumerTag)

  const peer = await StreamPeer.login(broker.portOf('stream'))
  const offsetOf = async (name: string) => {
    const { code, rest } = await peer.call(Key.queryOffset, text(name), text('s'))
    return code === Code.ok ? rest.readUInt32BE(4) : undefined
  }
  for (let i = 0; i <= 2000; i++)
    peer.send(Key.storeOffset, text(`${i % 2000}`), text('s'), u32(0), u32(i))
  expect([await offsetOf('0'), await offsetOf('1998'), await offsetOf('1999')]).toEqual([
    2000,
    1998,
    undefined,
  ])
  await printed(broker, 'it has reached stream.max_tracked_names')

  await consume('early')
  channel.sendToQueue('s', Buffer.of())
  await expect.poll(() => offsetOf('early')).toBe(0)
  await expect(consume('new')).rejects.toThrow(/406.*stream.max_tracked_names/)
  peer.end()
})
