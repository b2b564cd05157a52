// The outcome `modified`: what a receiver says of a message goes with it.

import { expect, it } from 'vitest'
import { composite } from '../../gateways/amqp10/codec/composite.ts'
import type { AmqpMap, AmqpValue, Described } from '../../shared/amqp10/value.ts'
import { bool, list, map, symbol, uint, ulong, utf8 } from '../../shared/amqp10/value.ts'
import { Amqp10Peer, bodyOf, dataMessage, decodeSections, section } from '../support/amqp10-peer.ts'
import { drain, getOne } from '../support/clients.ts'
import { describeBrokers, PROFILES } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'

function modified(
  annotations: AmqpMap,
  fields: { deliveryFailed?: boolean; undeliverableHere?: boolean } = {},
): Described {
  return composite('modified', { ...fields, messageAnnotations: annotations }) as Described
}

/** Annotations of a message by name, without those that every message has. */
function annotationsOf(payload: Uint8Array): Record<string, AmqpValue> {
  const found = decodeSections(payload).get(0x72)
  const entries = found?.type === 'map' ? found.value : []
  const all = entries.map(([key, value]) => [String(key.value), value] as const)
  return Object.fromEntries(all.filter(([key]) => !/^x-(exchange|routing-key)$/.test(key)))
}

describeBrokers(
  'modified with annotations',
  (use) => {
    async function start(
      type: string,
    ): Promise<{ peer: Amqp10Peer; queue: string; dead: string; address: string }> {
      const channel = await use().channel()
      const queue = use().name('modified')
      const dead = use().name('dead')
      const toDead = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': dead }
      await channel.assertQueue(dead)
      await channel.assertQueue(queue, { arguments: { 'x-queue-type': type, ...toDead } })
      const peer = await Amqp10Peer.open(use().broker)
      await peer.begin()
      const address = `/queues/${queue}`
      await peer.attachSender(0, address)
      return { peer, queue, dead, address }
    }

    async function publish(peer: Amqp10Peer, message: Uint8Array): Promise<void> {
      peer.transfer(0, 0, message)
      await peer.expect('disposition')
    }

    function settle(peer: Amqp10Peer, first: number, state: Described): void {
      peer.send(0, 'disposition', { role: true, first, settled: true, state })
    }

    it('ends the session if large ones are for many deliveries at once, which go back to their queue', async () => {
      const { peer, queue, address } = await start('quorum')
      await peer.attachReceiver(1, address, 50)
      for (let id = 0; id < 50; id++) peer.transfer(0, id, dataMessage('m'))
      for (let id = 0; id < 50; id++) await peer.expect('transfer')
      const state = modified([[symbol('x-a'), utf8('a'.repeat(30_000))]])
      peer.send(0, 'disposition', { role: true, first: 0, last: 49, settled: true, state })
      expect(JSON.stringify((await peer.expect('end')).performative)).toContain(
        'too large for 50 deliveries',
      )
      const channel = await use().channel()
      await eventually(
        'all are back',
        async () => (await channel.checkQueue(queue)).messageCount === 50,
      )
      peer.destroy()
    })

    it('has a quorum queue tell the priority 0 of a sender from none', async () => {
      const { peer, queue } = await start('quorum')
      const lowest = section(0x70, list([bool(true), { type: 'ubyte', value: 0 }]))
      await publish(peer, Buffer.concat([lowest, dataMessage('zero')]))
      peer.transfer(0, 1, dataMessage('none'))
      await peer.expect('disposition')
      expect(await drain(await use().channel(), queue)).toEqual(['none', 'zero'])
      peer.destroy()
    })

    it('keeps a message back until a delivery time of its sender or receiver, to the millisecond', async () => {
      const { peer, queue, address } = await start('quorum')
      const key = symbol('x-opt-delivery-time')
      // A time that was cut to whole seconds would be over.
      const first = Math.floor(Date.now() / 1000) * 1000 + 999
      const time: AmqpValue = { type: 'timestamp', value: first }
      await publish(peer, Buffer.concat([section(0x72, map([[key, time]])), dataMessage('m')]))
      await peer.attachReceiver(1, address, 10)
      const timeIn = async (): Promise<AmqpValue | undefined> =>
        annotationsOf((await peer.expect('transfer')).payload)['x-opt-delivery-time']
      expect(await timeIn()).toEqual(time)
      expect(Date.now()).toBeGreaterThanOrEqual(first - 2)
      settle(peer, 0, modified([[symbol('x-other'), bool(true)]]))
      expect(await timeIn()).toEqual(time)
      const second = Date.now() + 150
      settle(peer, 1, modified([[key, { type: 'timestamp', value: second }]]))
      expect(await timeIn()).toEqual({ type: 'long', value: second })
      expect(Date.now()).toBeGreaterThanOrEqual(second - 2)
      settle(peer, 2, modified([[key, { type: 'long', value: second + 3_600_000 }]]))
      const channel = await use().channel()
      await eventually('it waits', async () => (await channel.purgeQueue(queue)).messageCount === 1)
      peer.destroy()
    })

    const deferred = (token: AmqpValue): Described =>
      modified([
        [symbol('x-opt-delivery-time'), { type: 'long', value: Date.now() + 3_600_000 }],
        [symbol('x-opt-deferral-token'), token],
      ])
    const claim = (...tokens: string[]): AmqpMap => [
      [
        symbol('rabbitmq:deferral-tokens'),
        { type: 'array', element: 0xb1, value: tokens.map(utf8) },
      ],
    ]

    it('gives deferred messages to the receiver that claims their token, as its credit allows', async () => {
      const { peer, address } = await start('quorum')
      const next = async (handle: number): Promise<string> =>
        bodyOf((await peer.expectWhere('transfer', (each) => each.handle === handle)).payload)
      const { offeredCapabilities } = await peer.attachReceiver(1, address, 3)
      expect(offeredCapabilities).toEqual(['rabbitmq:deferral-tokens'])
      for (const [id, body] of ['a1', 'b1', 'a2'].entries()) {
        peer.transfer(0, id, dataMessage(body))
        settle(peer, id, deferred(utf8((await next(1)).charAt(0))))
      }
      peer.transfer(0, 3, dataMessage('ready'))
      await peer.expectWhere('disposition', ({ first, last }) => (last ?? first) === 3)
      await peer.attachReceiver(2, address, 0)
      peer.grant(2, 1, { deliveryCount: 0, properties: claim('unknown', 'a') })
      expect(await next(2)).toBe('a1')
      // The claim is not for what is deferred after it, and not for other receivers.
      settle(peer, 3, deferred(utf8('a')))
      peer.grant(1, 5, { deliveryCount: 3 })
      expect(await next(1)).toBe('ready')
      peer.grant(2, 5, { deliveryCount: 1, drain: true })
      expect(await next(2)).toBe('a2')
      await peer.expectWhere('flow', ({ drain }) => drain === true)
      expect(peer.frames.map(({ performative }) => performative.kind)).not.toContain('transfer')
      settle(peer, 5, modified([[symbol('x-opt-delivery-time'), { type: 'long', value: 0 }]]))
      expect(await next(1)).toBe('a2')
      peer.destroy()
    })

    it.each([
      ['a token that is no string', (peer: Amqp10Peer) => settle(peer, 0, deferred(uint(1)))],
      [
        'a long token',
        (peer: Amqp10Peer) => peer.grant(1, 1, { properties: claim('é'.repeat(129)) }),
      ],
      [
        'too many',
        (peer: Amqp10Peer) => peer.grant(1, 1, { properties: claim(...'t'.repeat(257)) }),
      ],
    ])('ends the session for %s', async (_what, act) => {
      const { peer, address } = await start('quorum')
      await peer.attachReceiver(1, address, 0)
      act(peer)
      expect((await peer.expect('end')).performative.error?.condition).toBe('amqp:invalid-field')
      peer.destroy()
    })

    it('shows them at the next delivery, and in dead letters, whoever reads them', async () => {
      const { peer, dead, address } = await start('quorum')
      const own = section(
        0x72,
        map([
          [symbol('x-a'), ulong(1)],
          [symbol('x-b'), utf8('mine')],
        ]),
      )
      await publish(peer, Buffer.concat([own, dataMessage('hello')]))
      await peer.attachReceiver(1, address, 10)
      expect(annotationsOf((await peer.expect('transfer')).payload)).toEqual({
        'x-a': ulong(1),
        'x-b': utf8('mine'),
      })
      const said: AmqpMap = [
        [symbol('x-b'), utf8('yours')],
        [symbol('x-opt-list'), list([utf8('one'), uint(2)])],
        [symbol('x-when'), { type: 'timestamp', value: 1234 }],
        [symbol('x-death'), utf8('is not theirs to say')],
        [symbol('x-stream-offset'), utf8('nor is this')],
      ]
      settle(peer, 0, modified(said, { deliveryFailed: true }))
      const second = (await peer.expect('transfer')).payload
      const long = (value: number): AmqpValue => ({ type: 'long', value })
      expect(annotationsOf(second)).toEqual({
        'x-a': ulong(1),
        'x-b': utf8('yours'),
        'x-opt-list': list([utf8('one'), uint(2)]),
        'x-when': long(1234),
        'x-delivery-count': long(1),
        'x-acquired-count': long(1),
      })
      const header = decodeSections(second).get(0x70)
      expect(header?.type === 'list' && header.value.slice(3).map(({ value }) => value)).toEqual([
        false,
        1,
      ])
      settle(peer, 1, modified([[symbol('x-opt-why'), bool(true)]], { undeliverableHere: true }))
      const channel = await use().channel()
      const got = await eventually('the dead letter', () => getOne(channel, dead))
      expect(got.content.toString()).toBe('hello')
      expect(got.properties.headers).toMatchObject({
        'x-a': 1,
        'x-b': 'yours',
        'x-opt-list': ['one', 2],
        'x-opt-why': true,
        'x-last-death-reason': 'rejected',
      })
      channel.nack(got)
      await peer.attachReceiver(2, `/queues/${dead}`, 1)
      const last = await peer.expectWhere('transfer', ({ handle }) => handle === 2)
      expect(annotationsOf(last.payload)).toMatchObject({
        'x-a': ulong(1),
        'x-b': utf8('yours'),
        'x-opt-why': bool(true),
        'x-last-death-reason': utf8('rejected'),
      })
      peer.destroy()
    })

    it('puts them into messages of 0-9-1 publishers, of one disposition all', async () => {
      const { peer, queue, address } = await start('quorum')
      const channel = await use().channel()
      const options = { headers: { plain: 'p', 'x-own': 'o' } }
      for (const body of ['a', 'b']) channel.sendToQueue(queue, Buffer.from(body), options)
      await peer.attachReceiver(1, address, 2)
      for (let i = 0; i < 2; i++) await peer.expect('transfer')
      const state = modified([[symbol('x-opt-said'), utf8('again')]])
      peer.send(0, 'disposition', { role: true, first: 0, last: 1, settled: false, state })
      await peer.expectWhere('disposition', ({ role }) => !role)
      for (const body of ['a', 'b']) {
        const got = await eventually('it again', () => getOne(channel, queue))
        expect(got.content.toString()).toBe(body)
        expect(got.properties.headers).toEqual({
          plain: 'p',
          'x-own': 'o',
          'x-opt-said': 'again',
          'x-acquired-count': 1,
        })
      }
      peer.destroy()
    })

    it('counts the failed deliveries of a classic queue, for receivers of 1.0 alone', async () => {
      const { peer, queue, address } = await start('classic')
      await publish(peer, dataMessage('m'))
      await peer.attachReceiver(1, address, 4)
      const counts: unknown[] = []
      for (const [id, deliveryFailed] of [false, true, true, false].entries()) {
        const header = decodeSections((await peer.expect('transfer')).payload).get(0x70)
        counts.push(header?.type === 'list' && header.value[4]?.value)
        settle(peer, id, modified([], { deliveryFailed }))
      }
      expect(counts).toEqual([0, 0, 1, 2])
      const channel = await use().channel()
      const got = await eventually('it is back', () => getOne(channel, queue))
      expect([got.fields.redelivered, got.properties.headers]).toEqual([true, undefined])
      peer.destroy()
    })

    it('ignores them in classic queues, and ends sessions for names that may not be', async () => {
      const { peer, address } = await start('classic')
      await publish(peer, dataMessage('plain'))
      await peer.attachReceiver(1, address, 10)
      await peer.expect('transfer')
      settle(peer, 0, modified([[symbol('x-opt'), utf8('y')]]))
      expect(annotationsOf((await peer.expect('transfer')).payload)).toEqual({})
      settle(peer, 1, modified([[symbol('opt'), utf8('y')]]))
      const { performative } = await peer.expect('end')
      expect(performative.error?.condition).toBe('amqp:invalid-field')
      peer.destroy()
    })
  },
  { profiles: PROFILES.slice(1, 2) },
)
