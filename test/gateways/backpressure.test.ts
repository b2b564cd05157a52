// What a session does when the shards cannot take more, or do not answer: the same in every protocol.

import { describe, expect, test } from 'vitest'
import { slabBytes } from '../../shared/bus/arena.ts'
import { Alarm, NodeWord } from '../../shared/bus/link.ts'
import { Outcome, Record } from '../../shared/bus/wire.ts'
import { makeEntry } from '../shared/bus/fake-shard.ts'
import type { Client } from './dialects.ts'
import { consuming, dialects } from './dialects.ts'

// Delivery mode 2: MQTT has a message without it acknowledged by nobody.
const persistent = '\x10\0\x02'
const entry = makeEntry('\0\x01q', persistent, Buffer.from('x'))

/** Deliveries 1 to `count` for a client that consumes. */
function deliver({ rig }: Client, count: number, message = entry): void {
  const slot = Number(rig.askedOf('consume')[0]?.['consumer'])
  for (let id = 1; id <= count; id++) rig.deliver(slot, id, message)
  rig.drain()
}

describe.each(dialects)('$name: a full ring', ({ login, settings }) => {
  test('holds a publish back, and reading with it', () => {
    const { publish, rig } = login()
    rig.fill()
    rig.feed(Buffer.concat([publish('one'), publish('two'), publish('three')]))
    expect(rig.session.blocked).toBe(true)
    rig.drain()
    expect(rig.session.blocked).toBe(true)
    rig.settle()
    expect(rig.bodies()).toEqual(['one', 'two', 'three'])
    expect(rig.session.blocked).toBe(false)
  })

  test('keeps a message of many slabs whole', () => {
    const { publish, rig } = login({ settings })
    const body = 'z'.repeat(slabBytes * 2 + 17)
    rig.fill()
    rig.feed(publish(body))
    rig.settle()
    expect(rig.bodies().map(({ length }) => length)).toEqual([body.length])
    expect(rig.bodies()[0] === body).toBe(true)
  })
})

describe.each(consuming)('$name: a full ring', ({ login }) => {
  test('holds acknowledgements back in order', () => {
    const client = login()
    const { acknowledge, consume, publish, rig } = client
    consume()
    deliver(client, 5)
    rig.fill()
    rig.feed(Buffer.concat([acknowledge(5), publish('behind')]))
    expect(rig.session.blocked).toBe(true)
    rig.settle()
    const settled = rig.ofType(Record.settle).map(([, id, outcome]) => [id, outcome])
    expect(settled).toEqual([1, 2, 3, 4, 5].map((id) => [id, Outcome.complete]))
    expect(rig.bodies()).toEqual(['behind'])
  })

  test('does not lose window, which is given back as soon as there is room', () => {
    const client = login()
    const { consume, rig } = client
    consume()
    rig.records.length = 0
    rig.fill()
    deliver(client, 1, makeEntry('\0\x01q', persistent, Buffer.alloc(100_000, 'w')))
    rig.session.onFlushed()
    expect(rig.session.blocked).toBe(false)
    rig.settle()
    expect(rig.ofType(Record.credit)).toHaveLength(1)
    expect(rig.ofType(Record.credit)[0]?.[1]).toBeGreaterThan(100_000)
  })
})

describe.each(dialects)('$name: memory without room', ({ login, settings }) => {
  test('stops a publish, which comes as soon as there is some', () => {
    const { publish, rig } = login({ arenaBytes: slabBytes * 4, settings })
    const taken = rig.fillArena()
    const body = 'y'.repeat(slabBytes)
    rig.feed(Buffer.concat([publish(body), publish('small')]))
    rig.settle()
    expect(rig.session.blocked).toBe(true)
    expect(rig.session.deadline()).toBeLessThanOrEqual(rig.now)
    expect(rig.bodies()).toEqual([])
    for (const slab of taken) rig.port.arena.free(slab)
    rig.session.onDeadline(rig.now)
    rig.settle()
    rig.drain()
    rig.settle()
    expect(rig.bodies().map(({ length }) => length)).toEqual([slabBytes, 5])
  })
})

describe.each(dialects)('$name: a client that is to wait', ({ login }) => {
  test('since it has published too fast goes on when its time has come', () => {
    const { publish, rig } = login()
    const connection = 1
    rig.shards[0]?.event({ event: 'connectionHeld', connection, ms: 300 })
    rig.drain()
    rig.write(publish('late'))
    expect(rig.session.blocked).toBe(true)
    expect(rig.wakeAt).toBe(rig.now + 300)
    rig.now += 299
    rig.drain()
    expect(rig.bodies()).toEqual([])
    rig.now += 1
    rig.drain()
    rig.settle()
    expect(rig.bodies()).toEqual(['late'])
  })
})

const silent = dialects.filter(({ tellsOfAlarms }) => tellsOfAlarms !== true)

describe.each(silent)('$name: a client that is to wait', ({ login }) => {
  test('for the end of an alarm is stopped behind its first publish, not before', () => {
    const { publish, rig } = login()
    Atomics.store(rig.port.nodeWords, NodeWord.alarms, Alarm.memory)
    expect(rig.session.blocked).toBe(false)
    rig.write(Buffer.concat([publish('one'), publish('two')]))
    expect(rig.bodies()).toEqual(['one'])
    expect(rig.session.blocked).toBe(true)
    Atomics.store(rig.port.nodeWords, NodeWord.alarms, 0)
    expect(rig.session.deadline()).toBeLessThanOrEqual(rig.now)
    rig.session.onDeadline(rig.now)
    rig.settle()
    expect(rig.bodies()).toEqual(['one', 'two'])
  })
})

describe.each(consuming)('$name: a client that is to wait', ({ login }) => {
  test('for an answer publishes nothing, and may go', () => {
    const { consume, publish, rig } = login()
    rig.answers.set('consume', () => undefined)
    consume()
    rig.write(publish('behind'))
    expect(rig.session.blocked).toBe(true)
    expect(rig.bodies()).toEqual([])
    rig.session.onClosed(undefined)
    rig.settle()
    expect(rig.askedOf('closeConnection')).toHaveLength(1)
  })

  test('for the end of an alarm may begin to consume meanwhile', () => {
    const { consume, rig } = login()
    Atomics.store(rig.port.nodeWords, NodeWord.alarms, Alarm.memory)
    consume()
    expect(rig.askedOf('consume')).toHaveLength(1)
    expect(rig.session.blocked).toBe(false)
  })
})

describe.each(dialects)('$name: a client that goes', ({ connect }) => {
  test('while its vhost is opened leaves no connection behind', () => {
    const { rig, enter } = connect({ shards: 2 })
    rig.answers.set('openConnection', () => undefined)
    enter()
    rig.session.onClosed(undefined)
    rig.settle()
    rig.answer('openConnection', { vhostId: 1 })
    const last = rig.asked.filter(({ shard }) => shard === 0).at(-1)
    expect(last?.op).toBe('closeConnection')
    expect([...rig.port.connections.values()]).toEqual([])
  })
})

describe.each(consuming)('$name: a client that goes', ({ login }) => {
  test('keeps the slot of a consumer until no delivery can be on its way to it', () => {
    const { consume, rig } = login()
    consume()
    const slot = Number(rig.askedOf('consume')[0]?.['consumer'])
    rig.answers.set('closeConnection', () => undefined)
    rig.session.onClosed(undefined)
    rig.settle()
    expect(rig.port.consumers.get(slot)).toBeDefined()
    rig.answer('closeConnection', {})
    expect(rig.port.consumers.get(slot)).toBeUndefined()
  })
})
