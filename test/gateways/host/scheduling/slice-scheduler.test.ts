// Bulk work beside interactive clients, on a clock that only the work itself moves.

import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { connect, createServer } from 'node:net'
import { setImmediate as nextRound } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { guardAccepts } from '../../../../gateways/host/admission/admission.ts'
import { BlockPool } from '../../../../gateways/host/block-pool.ts'
import type { ConnectionOwner } from '../../../../gateways/host/connection.ts'
import { Connection } from '../../../../gateways/host/connection.ts'
import { createPipe } from '../../../../gateways/host/pipe-transport.ts'
import type { Peer, Session } from '../../../../gateways/host/protocol.ts'
import { BusyPoll } from '../../../../gateways/host/scheduling/busy-poll.ts'
import {
  interactiveMemoryMs,
  replayMsMax,
} from '../../../../gateways/host/scheduling/slice-scheduler.ts'
import { TurnLoop } from '../../../../gateways/host/turn-loop.ts'
import { GatewayPort } from '../../../../shared/bus/gateway-port.ts'
import { createLog } from '../../../../shared/log.ts'
import { createGatewayStart } from '../../../shared/bus/fake-shard.ts'
import { eventually } from '../../../support/wait.ts'

function newThread() {
  const clock = { now: 1000 }
  const time = { now: () => clock.now, wall: () => 0, callAt: () => {} }
  const loop = new TurnLoop(new GatewayPort(createGatewayStart(1)), time, undefined, true)
  const done: string[] = []
  const step = (name: string) => (): void => {
    done.push(name)
    clock.now += 0.25
  }
  return { clock, loop, slices: loop.slices, done, step }
}

describe('steps', () => {
  test('of each kind take turns, and new connections wait for those that have begun', async () => {
    const { slices, done, step } = newThread()
    for (const kind of ['accept', 'read', 'read', 'handshake', 'handshake', 'sweep'] as const)
      slices.add(kind, step(kind))
    for (let round = 1; round <= 6; round++) {
      await nextRound()
      expect(done).toHaveLength(round)
    }
    expect(done.join(' ')).toBe('sweep handshake read handshake read accept')
  })

  test('that are short get as much time as long ones', async () => {
    const { clock, slices, done, step } = newThread()
    for (let i = 0; i < 20; i++) {
      slices.add('read', step('read'))
      slices.add('handshake', () => {
        done.push('handshake')
        clock.now += 0.0625
      })
    }
    for (let round = 1; round <= 4; round++) await nextRound()
    expect(done.filter((kind) => kind === 'read')).toHaveLength(2)
    expect(done).toHaveLength(10)
  })

  test('are asked of bulk traffic while handshakes wait, and for a moment afterwards', async () => {
    const { clock, slices, done, step } = newThread()
    expect(slices.isSlicing(clock.now)).toBe(false)
    for (let i = 0; i < 5; i++) slices.pace('accept', step(''))
    expect(slices.isSlicing(clock.now + 1000)).toBe(true)
    while (done.length < 5) await nextRound()
    expect([4, 6].map((ms) => slices.isSlicing(clock.now + ms))).toEqual([true, false])
  })

  test('of a few handshakes run at once, and those of many get a share of a busy thread', async () => {
    const { clock, slices, done, step } = newThread()
    for (let i = 0; i < 20; i++) slices.pace('handshake', step(''))
    const counts = [done.length]
    for (const otherWorkMs of [5, 5, 0]) {
      clock.now += otherWorkMs
      await nextRound()
      counts.push(done.length)
    }
    expect(counts).toEqual([2, 3, 11, 12])
  })

  test.each([
    [true, 1],
    [false, replayMsMax * 4],
  ])(
    'of replays, with an interactive client %s, are %i in a round',
    async (isInteractive, count) => {
      const { clock, slices, done, step } = newThread()
      if (isInteractive) slices.onInteractive(clock.now)
      for (let i = 0; i <= count; i++) slices.add('replay', step(''))
      await nextRound()
      expect(done).toHaveLength(count)
      await nextRound()
      expect(done).toHaveLength(count + 1)
    },
  )

  test('go on after long turns, until the interactive client is forgotten', () => {
    const { clock, loop, slices } = newThread()
    slices.onInteractive(clock.now)
    const isSlicing = [1, 2, 3].map(() => {
      loop.begin()
      clock.now += 0.4 * interactiveMemoryMs
      loop.end()
      return slices.isSlicing(clock.now)
    })
    expect(isSlicing).toEqual([true, true, false])
  })

  test('begin one TLS handshake or accept one connection in each round, however quick that is', async () => {
    const { slices, done } = newThread()
    for (const kind of ['accept', 'accept', 'hello', 'hello'] as const)
      slices.add(kind, () => done.push(kind))
    for (const expected of ['hello', 'hello', 'accept', 'accept']) {
      await nextRound()
      expect(done.splice(0)).toEqual([expected])
    }
  })

  test('get all the time that an interactive client leaves', async () => {
    const { clock, slices, done, step } = newThread()
    for (let i = 0; i < 400; i++) slices.add('read', step(''))
    while (clock.now < 1100) {
      clock.now += 0.05
      slices.onInteractive(clock.now)
      await nextRound()
    }
    expect((done.length * 0.25) / 100).toBeCloseTo(0.83, 1)
  })
})

describe('a large read beside an interactive client', () => {
  const sent = 'abcdefghijk'.repeat(2000)

  function afterRead() {
    const { clock, loop, done, step } = newThread()
    const session = {
      blocked: false,
      onBytes: (chunk: Buffer) => step(chunk.toString())(),
      onClosed: step('closed'),
      resume: () => {},
    }
    const protocol = { name: '', createSession: () => session as Partial<Session> as Session }
    const owner: Partial<ConnectionOwner> = {
      loop,
      busyPoll: new BusyPoll(loop.time, 0, () => {}),
      pool: new BlockPool(),
      onGone: () => {},
    }
    const transport = Object.assign(createPipe()[0], { reusesBuffer: true })
    const connection = new Connection(transport, {} as Peer, protocol, owner as ConnectionOwner)
    loop.slices.onInteractive(clock.now)
    const chunk = Buffer.from(sent)
    connection.onData(chunk)
    connection.onDataEnd()
    chunk.fill(0)
    return { clock, connection, loop, session, done }
  }

  test('reaches its session in steps and in order, and not while that is blocked', async () => {
    const { connection, loop, session, done } = afterRead()
    connection.onData(Buffer.from('more'))
    await nextRound()
    session.blocked = true
    await nextRound()
    expect(done).toEqual([sent.slice(0, 4096)])
    session.blocked = false
    loop.retryWaiting()
    await eventually('all has come', () => done.join('') === `${sent}more`)
    expect(done).toHaveLength(7)
  })

  test('waits, and so do small ones until the client has logged in', async () => {
    const { clock, connection, loop, done } = afterRead()
    await eventually('all has come', () => done.join('') === sent)
    const isAtOnce = async (): Promise<boolean> => {
      done.length = 0
      loop.slices.onInteractive(clock.now)
      connection.onData(Buffer.from('a'))
      const before = done.length
      await eventually('the byte has come', () => done.length === 1)
      return before === 1
    }
    for (let i = 0; i < 10; i++) expect(await isAtOnce()).toBe(false)
    connection.onLoggedIn('kim')
    expect(await isAtOnce()).toBe(true)
  })

  test.each([
    [false, 8192],
    [true, 4096],
  ])(
    'gets larger steps only if the shard has had its turn (held back: %s)',
    async (hadLongTurn, bytes) => {
      const { loop, session, done } = afterRead()
      session.onBytes = (chunk) => void done.push(chunk.toString())
      loop.hadLongTurn = hadLongTurn
      await nextRound()
      expect(done[1]).toHaveLength(bytes)
    },
  )

  test('is not lost if the socket breaks meanwhile', async () => {
    const { connection, done } = afterRead()
    connection.onClose()
    await eventually('the session is closed', () => done.includes('closed'))
    expect(done.join('')).toBe(`${sent}closed`)
  })
})

test('a connection is set up in its turn, or closed if the listener is gone by then', async () => {
  const waiting: (() => void)[] = []
  const server = createServer((socket) => socket.end('hello')).listen(0, '127.0.0.1')
  await once(server, 'listening')
  guardAccepts(
    server,
    (_, setUp) => waiting.push(setUp),
    createLog(() => {}),
  )
  const { port } = server.address() as AddressInfo
  const answers = [1, 2].map(async () => (await connect(port, '127.0.0.1').toArray()).join(''))
  await eventually('both wait', () => waiting.length === 2)
  waiting[0]?.()
  server.close()
  waiting[1]?.()
  expect((await Promise.all(answers)).sort()).toEqual(['', 'hello'])
})
