import { describe, expect, test } from 'vitest'
import { BusChannel } from '../../../gateways/bus/bus-channel.ts'
import { BusConnection, Wait } from '../../../gateways/bus/bus-connection.ts'
import { loginsOf } from '../../../gateways/login/logins.ts'
import { BusRig } from './bus-rig.ts'

const channelEvents = { onError: (): void => undefined }
const peer = { protocol: 'amqp091', address: '127.0.0.1', loopback: true }
const credentials = { ...peer, mechanism: 'PLAIN', user: 'a', password: 'b' }

describe('logging in', () => {
  test('asks the registry who it is, then for the vhost, and tells the other shards', () => {
    const rig = new BusRig({ shards: 3 })
    const { bus } = rig
    rig.answers.set('authenticate', () => ({ user: 'ann', tags: ['impersonator'] }))
    const said: string[] = []
    bus.login(credentials, () => {
      said.push(`${bus.user} ${bus.impersonator}`)
      bus.open({ vhost: 'v', name: 'test' }, () => said.push(`${bus.vhost} ${bus.vhostId}`))
    })
    expect(bus.waits).toBe(Wait.reply)
    rig.settle()
    expect(said).toEqual(['ann true', 'v 1'])
    expect(rig.requests()).toEqual([
      'authenticate@0',
      'openConnection@0',
      'openConnection@1',
      'openConnection@2',
    ])
    expect(bus.waits).toBe(0)
  })

  test('with a long password is refused while a thousand others wait, and with a short one is not', async () => {
    const rig = new BusRig()
    rig.answers.set('authenticate', () => ({ user: 'a', tags: [] }))
    const login = (password: string): Promise<string | undefined> =>
      new Promise((resolve) => {
        loginsOf(rig.host.gateway).login({ ...credentials, password }, ({ error }) =>
          resolve(error?.reason),
        )
      })
    const long = 'p'.repeat(65_535)
    for (let i = 0; i < 1100; i++) void login('short')
    const answers = [login(long), login('short')]
    rig.settle()
    answers.push(login(long))
    rig.settle()
    expect(await Promise.all(answers)).toEqual(['unavailable', undefined, undefined])
  })

  test('does not keep a closed connection in memory while it waits', async () => {
    const rig = new BusRig()
    const gone = new WeakRef(new BusConnection(rig.host, { onForced: () => {} }))
    gone.deref()?.login(credentials, () => {})
    gone.deref()?.close(() => {})
    await new Promise(setImmediate)
    globalThis.gc?.()
    expect(gone.deref()).toBeUndefined()
    rig.settle()
    expect(rig.requests()).toEqual(['authenticate@0'])
  })

  test('that is refused may be tried again', () => {
    const rig = new BusRig()
    const { bus } = rig
    const error = { scope: 'connection', code: 530, text: 'NOT_ALLOWED - no' }
    rig.answers.set('openConnection', () => ({ error }))
    const texts: (string | undefined)[] = []
    const open = (): void =>
      bus.open({ vhost: 'v', name: 'test' }, (r) => texts.push(r.error?.text))
    open()
    rig.settle()
    expect(bus.slot).toBe(0)
    expect([...rig.port.connections.values()]).toEqual([])
    rig.answers.delete('openConnection')
    open()
    rig.settle()
    expect(texts).toEqual(['NOT_ALLOWED - no', undefined])
    expect(bus.slot).toBeGreaterThan(0)
  })
})

test('a request without an answer stops the reading only while it finds no room', () => {
  const rig = new BusRig().open()
  const op = { op: 'globalPrefetch', channel: 1, limit: 1 } as const
  rig.bus.notify(0, op)
  expect(rig.bus.waits).toBe(0)
  rig.fill()
  rig.bus.notify(0, op)
  rig.drain()
  expect(rig.bus.waits).toBe(Wait.bus)
  rig.settle()
  expect([rig.bus.waits, rig.requests()]).toEqual([0, ['globalPrefetch@0', 'globalPrefetch@0']])
})

test('so does one with an answer, or its client could keep all publishers out of the ring', () => {
  const rig = new BusRig().open()
  rig.fill()
  rig.bus.request(0, { op: 'fence', channel: 1 }, () => {})
  expect(rig.bus.waits).toBe(Wait.reply | Wait.bus)
  rig.settle()
  expect(rig.bus.waits).toBe(0)
})

test('beyond a bridge, the reading also stops while the shard has not read many requests', () => {
  const rig = new BusRig({ isBridged: true }).open()
  rig.answers.set('sync', () => undefined)
  let sent = 0
  for (; rig.bus.waits === 0 && sent < 10_000; sent++) {
    rig.bus.notify(0, { op: 'globalPrefetch', channel: 1, limit: 1 })
    rig.settle()
  }
  expect(sent).toBeGreaterThan(1000)
  expect(rig.bus.waits).toBe(Wait.reply)
  rig.answer('sync', {})
  expect(rig.bus.waits).toBe(0)
})

describe('a client id', () => {
  test('may be asked for with the vhost, and means nothing where that is refused', () => {
    const rig = new BusRig()
    const error = { scope: 'connection', code: 530, text: 'NOT_ALLOWED - no' }
    rig.answers.set('openConnection', () => ({ error }))
    const said: string[] = []
    rig.bus.open({ vhost: '/', name: 'test', clientId: 'id' }, () => said.push('refused'))
    rig.bus.takeClientId('id', () => said.push('taken'))
    rig.settle()
    expect(rig.requests()).toEqual(['openConnection@0', 'takeClientId@0'])
    expect(said).toEqual(['refused'])
    expect(rig.bus.waits).toBe(0)
  })

  test.each([
    [{ error: { text: 'no such vhost' } }, [], []],
    [{ vhostId: 1 }, ['takeClientId@0'], ['taken']],
  ])('is not taken by an answer that overtakes that for the vhost: %j', (answer, again, told) => {
    const rig = new BusRig()
    rig.answers.set('openConnection', () => undefined)
    rig.answers.set('takeClientId', () => ({ error: { text: 'the connection is closed' } }))
    const said: string[] = []
    rig.bus.open({ vhost: '/', name: 'test', clientId: 'id' }, () => {})
    rig.bus.takeClientId('id', () => said.push('taken'))
    rig.settle()
    expect([rig.requests().length, said]).toEqual([2, []])
    rig.answers.set('takeClientId', () => ({ taken: true }))
    rig.answer('openConnection', answer)
    rig.settle()
    expect([rig.requests(), said, rig.bus.waits]).toEqual([again, told, 0])
  })

  test('is given up by closing, on its own shard last', () => {
    const rig = new BusRig({ shards: 3 }).open('id')
    rig.shards[0]?.event({ event: 'clientIdWanted', connection: rig.bus.slot })
    rig.drain()
    expect(rig.told).toEqual(['client id wanted'])
    rig.answers.set('closeConnection', ({ shard }) => (shard === 2 ? undefined : {}))
    let isClosed = false
    rig.bus.close(() => {
      isClosed = true
    })
    rig.settle()
    expect(rig.requests()).toEqual(['closeConnection@1', 'closeConnection@2'])
    rig.answer('closeConnection', {})
    expect(rig.requests()).toEqual(['closeConnection@0'])
    expect(isClosed).toBe(true)
  })
})

describe('a closed connection', () => {
  test('hears no answers, and gives its slots back when every shard has let go of it', () => {
    const rig = new BusRig({ shards: 2 }).open()
    const { bus, port } = rig
    const channel = new BusChannel(bus, channelEvents)
    const consumer = channel.addConsumer({
      onDeliver: () => undefined,
      onCancelled: () => undefined,
    })
    const said: string[] = []
    bus.request(0, { op: 'fence', channel: channel.slot }, () => said.push('answer'))
    bus.requestMeanwhile(1, { op: 'fence', channel: channel.slot }, () => said.push('answer'))
    rig.answers.set('closeConnection', ({ shard }) => (shard === 1 ? undefined : {}))
    bus.close(() => said.push('closed'))
    expect(bus.waits).toBe(0)
    rig.settle()
    // What a shard has sent before it hears of the end still names them.
    expect(port.consumers.get(consumer)).toBeDefined()
    expect(port.channels.get(channel.slot)).toBeDefined()
    expect(said).toEqual([])
    rig.answer('closeConnection', {})
    expect(said).toEqual(['closed'])
    expect(port.consumers.get(consumer)).toBeUndefined()
    expect(port.channels.get(channel.slot)).toBeUndefined()
    expect([...port.connections.values()]).toEqual([])
  })

  test('is told nothing any more', () => {
    const rig = new BusRig().open()
    const connection = rig.bus.slot
    const error = { scope: 'connection', code: 320, text: 'CONNECTION_FORCED - x' }
    rig.bus.close(() => undefined)
    rig.shards[0]?.event({ event: 'connectionClosed', connection, error })
    rig.shards[0]?.event({ event: 'connectionHeld', connection, ms: 100 })
    rig.drain()
    expect(rig.told).toEqual([])
    expect(rig.bus.waits).toBe(0)
  })
})

describe('waiting', () => {
  test('lasts until every shard that was behind has caught up', () => {
    const rig = new BusRig({ shards: 2 }).open()
    const waitsAfter = (shard: number, isPaused: boolean): number => {
      rig.shards[shard]?.event({ event: 'connectionPaused', connection: rig.bus.slot, isPaused })
      rig.drain()
      rig.bus.resume()
      return rig.bus.waits
    }
    waitsAfter(0, true)
    waitsAfter(1, true)
    expect([waitsAfter(0, false), waitsAfter(1, false)]).toEqual([Wait.bus, 0])
  })

  test('lasts until all answers are there', () => {
    const { bus } = new BusRig().open()
    const said: number[] = []
    const first = bus.awaiting((value: number) => said.push(value))
    const second = bus.awaiting((value: number) => said.push(value))
    second(2)
    expect(bus.waits).toBe(Wait.reply)
    first(1)
    expect(bus.waits).toBe(0)
    expect(said).toEqual([2, 1])
  })

  test('for what has found no room keeps the order, and nothing comes before it', () => {
    const { bus } = new BusRig().open()
    const said: string[] = []
    let hasRoom = false
    const stuck = {
      retry: (): boolean => {
        if (hasRoom) said.push('sent')
        return hasRoom
      },
    }
    bus.retryLater(stuck)
    bus.whenSent(() => said.push('behind'))
    expect(bus.resume()).toBe(0)
    expect(said).toEqual([])
    hasRoom = true
    expect(bus.resume()).toBe(Wait.bus)
    expect(said).toEqual(['sent', 'behind'])
    bus.whenSent(() => said.push('at once'))
    expect(said).toEqual(['sent', 'behind', 'at once'])
  })
})

test('the answer of a backend is dropped if the number of its connection is free by then', async () => {
  const rig = new BusRig()
  const { bus } = rig
  bus.open({ vhost: 'v', name: 'test' }, () => {})
  rig.settle()
  const question = {
    event: 'permissionsAsked',
    connection: bus.slot,
    permissions: [],
    shard: 0,
  } as const
  bus.close(() => {})
  for (const isFreed of [false, true]) {
    bus.onPermissionsAsked(question)
    await Promise.resolve()
    expect(bus.port.connections.get(question.connection) === undefined).toBe(isFreed)
    rig.settle()
    expect(rig.askedOf('permissionsAnswered')).toHaveLength(1)
  }
})
