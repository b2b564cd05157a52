import { describe, expect, test } from 'vitest'
import { replyOrderBytesMax } from '../../../../gateways/amqp091/session/reply-order.ts'
import { EntryFlag, Record } from '../../../../shared/bus/wire.ts'
import { makeEntry } from '../../../shared/bus/fake-shard.ts'
import { names, noProperties, SessionRig } from './session-rig.ts'

const replyTo = 'amq.rabbitmq.reply-to'

/** A channel that consumes replies. */
class Requester {
  readonly rig: SessionRig
  private readonly channel: number
  private readonly consumer: number
  private readonly slot: number
  private replies = 0

  constructor(rig = new SessionRig().login({}, { frameMax: 8192 }), channel = 1) {
    this.rig = rig
    this.channel = channel
    rig.answers.set('consume', () => ({ replyTo: `${replyTo}.abc.def` }))
    rig.send(channel, 'basic.consume', { queue: replyTo, consumerTag: 'r', noAck: true })
    const asked = rig.askedOf('consume').at(-1)
    this.consumer = Number(asked?.['consumer'])
    this.slot = Number(asked?.['channel'])
    rig.forget()
  }

  withConfirms(): this {
    this.rig.send(this.channel, 'confirm.select')
    this.rig.forget()
    return this
  }

  ask(...ids: string[]): void {
    for (const correlationId of ids)
      this.rig.publish(this.channel, 'k', 'x', { properties: { replyTo, correlationId } })
  }

  reply(id: string | undefined, body = Buffer.from('y')): void {
    const properties =
      id === undefined ? noProperties : `\x04\0${String.fromCharCode(id.length)}${id}`
    const entry = makeEntry(names('', 'r'), properties, body, '\x01\x02cc')
    this.rig.deliver(this.consumer, this.replies++, entry, EntryFlag.settled)
    this.rig.drain()
  }

  confirm(count: number, isNack = false): void {
    this.rig.shards[0]?.writeWords(Record.confirm, [this.slot, count, isNack ? 1 : 0])
    this.rig.drain()
  }

  /** What the client was told since the last call. A reply appears as its correlation id. */
  told(): string[] {
    return this.rig.told.splice(0).map(({ name, properties }) => properties?.correlationId ?? name)
  }
}

describe('a direct reply', () => {
  test.each([0, 1, 8184, 8185, 1_500_000])(
    'of %i bytes follows the confirm of its request',
    (size) => {
      const client = new Requester().withConfirms()
      const body = Buffer.from(Array.from({ length: size }, (_, i) => i % 251))
      client.ask('a')
      client.reply('a', body)
      expect(client.rig.told).toEqual([])
      client.confirm(1)
      const [ack, reply] = client.rig.told
      expect(ack?.name).toBe('basic.ack')
      expect(reply).toMatchObject({
        fields: { consumerTag: 'r', deliveryTag: 1, redelivered: false, routingKey: 'r' },
        properties: { correlationId: 'a' },
      })
      expect(reply?.body?.equals(body)).toBe(true)
      expect(reply?.bodyFrames).toHaveLength(Math.ceil(size / 8184))
    },
  )

  test('does not wait for later requests, or without a correlation id', () => {
    const client = new Requester().withConfirms()
    client.ask('a', 'b')
    client.confirm(1)
    client.reply('a')
    client.reply(undefined)
    expect(client.told()).toEqual(['basic.ack', 'a', 'basic.deliver'])
  })

  test('does not pass a reply that waits', () => {
    const client = new Requester().withConfirms()
    client.ask('a', 'b', 'c')
    for (const id of ['b', 'a', 'other', 'c']) client.reply(id)
    client.confirm(1)
    expect(client.told()).toEqual(['basic.ack'])
    client.confirm(1)
    expect(client.rig.told.map(({ fields }) => fields['deliveryTag'])).toEqual([2, 1, 2, 3])
    expect(client.told()).toEqual(['basic.ack', 'b', 'a', 'other'])
    client.confirm(1, true)
    expect(client.told()).toEqual(['basic.nack', 'c'])
  })

  test('does not wait for a request that was sent without confirms', () => {
    const client = new Requester()
    client.ask('a', 'b')
    client.reply('a')
    expect(client.told()).toEqual(['a'])
    client.withConfirms().ask('c')
    client.reply('b')
    client.reply('c')
    client.confirm(1)
    expect(client.told()).toEqual(['b', 'basic.ack', 'c'])
  })

  test('waits for the last request if a correlation id is used again', () => {
    const client = new Requester().withConfirms()
    client.ask('a', 'b', 'a')
    client.confirm(2)
    client.reply('b')
    client.reply('a')
    client.confirm(1)
    expect(client.told()).toEqual(['basic.ack', 'b', 'basic.ack', 'a'])
  })

  test('is sent before its consumer is cancelled', () => {
    const client = new Requester().withConfirms()
    client.ask('a')
    client.reply('a')
    client.rig.send(1, 'basic.cancel', { consumerTag: 'r' })
    expect(client.told()).toEqual(['a', 'basic.cancel-ok'])
  })

  test('does not wait if the connection holds too much, until a channel is closed', () => {
    const body = Buffer.alloc(replyOrderBytesMax / 2)
    const first = new Requester().withConfirms()
    first.rig.send(2, 'channel.open')
    const second = new Requester(first.rig, 2).withConfirms()
    first.ask('a')
    second.ask('b', 'c', 'd')
    first.reply('a', body)
    second.reply('b')
    second.reply('c', body)
    expect(second.told()).toEqual(['b', 'c'])
    first.rig.send(1, 'channel.close', { replyCode: 200 })
    second.reply('d', body)
    second.confirm(3)
    expect(second.told()).toEqual(['channel.close-ok', 'basic.ack', 'd'])
  })
})
