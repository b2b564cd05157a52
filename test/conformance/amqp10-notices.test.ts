// What clients of AMQP 1.0 are told beyond their messages: that their container has another connection, whether they
// are the active consumer, and which queue has rejected a message.

import { describe, expect, it, onTestFinished } from 'vitest'
import { asComposite } from '../../gateways/amqp10/codec/composite.ts'
import type { Described } from '../../shared/amqp10/value.ts'
import { bool, entryOf, symbol, uint, utf8 } from '../../shared/amqp10/value.ts'
import { Amqp10Peer, bodyOf, dataMessage, soleOpen } from '../support/amqp10-peer.ts'
import { describeBrokers } from '../support/profiles.ts'
import { eventually } from '../support/wait.ts'

describeBrokers('notices of AMQP 1.0', (use) => {
  function connect(): Amqp10Peer {
    const peer = new Amqp10Peer(use().broker)
    onTestFinished(() => peer.destroy())
    return peer
  }

  async function open(fields: ReturnType<typeof soleOpen>): Promise<Amqp10Peer> {
    const peer = connect()
    await peer.login()
    peer.send(0, 'open', fields)
    return peer
  }

  async function begin(fields = { containerId: 'test' }): Promise<Amqp10Peer> {
    const peer = await open(fields)
    await peer.expect('open')
    await peer.begin()
    return peer
  }

  describe('a sole connection', () => {
    it('keeps out another one of its container until it is closed', async () => {
      const container = use().name('sole')
      const first = await open(soleOpen(container))
      const { offeredCapabilities, properties } = (await first.expect('open')).performative
      expect(offeredCapabilities).toContain('sole-connection-for-container')
      expect(entryOf(properties, 'sole-connection-detection-policy')).toEqual(uint(1))
      expect(entryOf(properties, 'amqp:connection-establishment-failed')).toBeUndefined()

      const second = await open(soleOpen(container, 0))
      const refusal = (await second.expect('open')).performative
      expect(entryOf(refusal.properties, 'amqp:connection-establishment-failed')).toEqual(
        bool(true),
      )
      expect((await second.expect('close')).performative.error).toMatchObject({
        condition: 'amqp:invalid-field',
        info: [[symbol('invalid-field'), symbol('container-id')]],
      })
      await first.begin()
      first.send(0, 'close', {})
      await first.expect('close')
      await begin(soleOpen(container))
    })

    it('gives way to one that asks for that, and is gone when that one opens', async () => {
      const container = use().name('sole')
      const first = await begin(soleOpen(container))
      await first.manage()
      const path = `/queues/${container}-own`
      const exclusive = { type: 'map', value: [[utf8('exclusive'), bool(true)]] } as const
      expect((await first.request('PUT', path, exclusive)).status).toBe('201')
      const second = await begin(soleOpen(container, 1))
      expect((await first.expect('close')).performative.error).toMatchObject({
        condition: 'amqp:resource-locked',
        info: [[symbol('sole-connection-enforcement'), bool(true)]],
      })
      await second.manage()
      expect((await second.request('PUT', path, exclusive)).status).toBe('201')
    })

    it('is the only one left of many that come at once', async () => {
      const container = use().name('sole')
      const peers = Array.from({ length: 5 }, connect)
      await Promise.all(peers.map((peer) => peer.login()))
      for (const peer of peers) peer.send(0, 'open', soleOpen(container, 1))
      await Promise.all(peers.map((peer) => peer.expect('open')))
      const closes = (): unknown[] =>
        peers.flatMap(({ frames }) =>
          frames.flatMap(({ performative: each }) =>
            each.kind === 'close' ? [each.error?.condition] : [],
          ),
        )
      await eventually('four are closed', () => closes().length >= 4)
      await peers.find(({ frames }) => frames.length === 0)?.begin()
      expect(closes()).toEqual(Array(4).fill('amqp:resource-locked'))
    })

    it('has nothing to do with connections that do not ask to be one', async () => {
      const containerId = use().name('sole')
      const plain = await begin({ containerId })
      const sole = await begin(soleOpen(containerId, 1))
      const { performative } = await (await open({ containerId })).expect('open')
      expect(performative.offeredCapabilities).not.toContain('sole-connection-for-container')
      await plain.begin(1)
      await sole.begin(1)
    })
  })

  describe('a receiver', () => {
    const single = { 'x-single-active-consumer': true }

    async function declare(args: Record<string, unknown>): Promise<string> {
      const queue = use().name('active')
      await (await use().channel()).assertQueue(queue, { arguments: args })
      return queue
    }

    async function receive(queue: string, priority = 0): Promise<Amqp10Peer> {
      const peer = await begin()
      const properties = [[symbol('rabbitmq:priority'), { type: 'int', value: priority }]] as const
      await peer.attachReceiver(0, `/queues/${queue}`, 5, { properties })
      return peer
    }

    async function notice(peer: Amqp10Peer): Promise<unknown> {
      return entryOf((await peer.expect('flow')).performative.properties, 'rabbitmq:active')?.value
    }

    it('hears when it becomes the single active one, before its first message', async () => {
      const queue = await declare({ ...single, 'x-queue-type': 'quorum' })
      const first = await receive(queue)
      expect(await notice(first)).toBe(true)
      const second = await receive(queue)
      expect(await notice(second)).toBe(false)
      ;(await use().channel()).sendToQueue(queue, Buffer.from('one'))
      await first.expect('transfer')
      first.send(0, 'end', {})
      await eventually('two frames', () => second.frames.length === 2)
      expect(second.frames.map(({ performative }) => performative.kind)).toEqual([
        'flow',
        'transfer',
      ])
      expect(await notice(second)).toBe(true)
      expect(bodyOf((await second.expect('transfer')).payload)).toBe('one')
    })

    it('hears that a higher priority has taken over, once it has settled everything', async () => {
      const queue = await declare({ ...single, 'x-queue-type': 'quorum' })
      const low = await receive(queue)
      expect(await notice(low)).toBe(true)
      ;(await use().channel()).sendToQueue(queue, Buffer.from('one'))
      await low.expect('transfer')
      const high = await receive(queue, 5)
      expect(await notice(high)).toBe(false)
      low.send(0, 'disposition', { role: true, first: 0, settled: true })
      expect(await notice(low)).toBe(false)
      expect(await notice(high)).toBe(true)
    })

    it.each([
      ['a quorum queue that it is active', { 'x-queue-type': 'quorum' }, [true, undefined]],
      ['a classic queue nothing', single, [undefined]],
    ])('hears once from %s', async (_name, args, notices) => {
      const peer = await receive(await declare(args))
      peer.grant(0, 6, { deliveryCount: 0, echo: true })
      for (const each of notices) expect(await notice(peer)).toBe(each)
    })
  })

  it('a rejection names the queue that is full, among several', async () => {
    const channel = await use().confirmChannel()
    const exchange = use().name('rejects')
    await channel.assertExchange(exchange, 'direct')
    const keys = ['0', '1', '2', '3', '4', '5']
    const full = keys.map(() => use().name('full'))
    const limit = { 'x-max-length': 0, 'x-overflow': 'reject-publish' }
    for (const [key, queue] of full.entries()) {
      await channel.assertQueue(queue, { arguments: limit })
      await channel.bindQueue(queue, exchange, `${key}`)
      const { queue: roomy } = await channel.assertQueue(use().name('roomy'))
      for (const each of keys) await channel.bindQueue(roomy, exchange, each)
    }
    const peer = await begin()
    for (const id of full.keys()) await peer.attachSender(id, `/exchanges/${exchange}/${id}`)
    peer.socket.cork()
    for (const id of full.keys()) peer.transfer(id, id, dataMessage('m'))
    peer.socket.uncork()
    for (const queue of full) {
      const { state } = (await peer.expect('disposition')).performative
      expect(asComposite('rejected', state as Described).error).toMatchObject({
        condition: 'amqp:resource-limit-exceeded',
        description: `queue '${queue}' exceeded maximum length`,
        info: [
          [symbol('queue'), utf8(queue)],
          [symbol('reason'), symbol('maxlen')],
        ],
      })
    }
  })
})
