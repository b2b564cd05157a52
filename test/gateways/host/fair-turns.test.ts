// How much a gateway reads and writes before it looks at other sockets.

import { setImmediate as nextRound } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { copyChunk, recycleChunk } from '../../../gateways/host/chunk-copies.ts'
import { batchMemoryMs, ReadPace } from '../../../gateways/host/scheduling/read-pace.ts'
import { interactiveMemoryMs } from '../../../gateways/host/scheduling/slice-scheduler.ts'
import { systemTime } from '../../../gateways/host/time-source.ts'
import {
  bytesPerWrite,
  longTurnMs,
  TurnLoop,
  writesPerTurn,
} from '../../../gateways/host/turn-loop.ts'
import { Doorbell } from '../../../shared/bus/doorbell.ts'
import { GatewayPort } from '../../../shared/bus/gateway-port.ts'
import { createGatewayStart } from '../../shared/bus/fake-shard.ts'

describe('reads', () => {
  function paceAfter(read: number, messages: number, written: number, gapMs = 1): ReadPace {
    const pace = new ReadPace()
    for (let i = 0; i < 10; i++) {
      pace.onWrite(written)
      pace.onRead(read, messages, gapMs)
    }
    return pace
  }

  test('request and reply are interactive; heartbeats, batches and bulk consumers are not', () => {
    const paces = [
      paceAfter(100, 1, 100),
      paceAfter(8, 0, 8, 30_000),
      paceAfter(1000, 15, 0),
      paceAfter(21, 0.5, 70_000),
    ]
    expect(paces.map((pace) => pace.isInteractive)).toEqual([true, false, false, false])
    expect(paces.map((pace) => pace.isBulk(100))).toEqual([false, false, true, true])
  })

  test('a client stays interactive if its messages have only added up during a stall', () => {
    const [stalled, flooding] = [paceAfter(100, 1, 100), paceAfter(100, 1, 100)]
    stalled.onRead(5000, 50, 100)
    stalled.onWrite(5000)
    stalled.onRead(100, 1, 2)
    flooding.onRead(5000, 50, 2)
    const batching = paceAfter(5000, 50, 0, 100)
    expect([stalled, flooding, batching].map((pace) => pace.isInteractive)).toEqual([
      true,
      false,
      false,
    ])
  })

  test('small reads between batches do not make a client interactive, until the batches end', () => {
    const [batching, large] = [paceAfter(100, 1, 100), paceAfter(100, 1, 100)]
    batching.onRead(20_000, 40, 1)
    large.onRead(20_000, 1, 1)
    const afterSmallReads = (pace: ReadPace, ms: number): boolean => {
      for (let i = 0; i < ms; i++) pace.onRead(100, 1, 1)
      return pace.isInteractive
    }
    expect(afterSmallReads(large, 10)).toBe(true)
    expect(afterSmallReads(batching, batchMemoryMs - 1)).toBe(false)
    expect(afterSmallReads(batching, 1)).toBe(true)
  })

  test('the copy of a chunk is used again only after it was given back', () => {
    const chunk = Buffer.alloc(32 * 1024, 1)
    const [first, second] = [copyChunk(chunk), copyChunk(chunk)]
    for (const piece of [chunk, first.subarray(4096)]) recycleChunk(piece)
    for (const byte of [2, 3]) copyChunk(Buffer.alloc(chunk.length, byte))
    expect([chunk[0], first[0], second[0]]).toEqual([1, 2, 1])
  })

  test('a step shrinks while it takes long, and grows while it does not', () => {
    const pace = new ReadPace()
    const sizes = [0.1, 0.1, 0.3, 1, 1, 1, 1, 1, 1].map((ms) => {
      pace.onStep(ms)
      return pace.stepBytes / 1024
    })
    expect(sizes).toEqual([8, 16, 16, 16, 16, 16, 8, 4, 4])
  })

  test.each([
    [64, [256, 32, 32]],
    [1000, [256, 256, 32]],
    [1e6, [1024, 1024, 32]],
  ])(
    'of %i-byte messages alone, beside acks, beside an interactive client: %j KiB',
    (size, kib) => {
      const pace = paceAfter(200_000, Math.floor(200_000 / size), 0)
      const sizes = [pace.next(false, false), pace.next(false, true), pace.next(true, true)]
      expect(sizes.map((bytes) => bytes / 1024)).toEqual(kib)
      expect(pace.isFull(sizes[2] ?? 0)).toBe(true)
    },
  )
})

describe('a round of the event loop', () => {
  let now = 0
  const newLoop = (): TurnLoop =>
    new TurnLoop(
      new GatewayPort(createGatewayStart(1)),
      { ...systemTime, now: () => (now += 10) },
      undefined,
      true,
    )
  const member = (served: number[], id: number, canWait = true) => ({
    flush: () => served.push(id),
    onOthersServed: () => served.push(id),
    postpone: () => canWait,
    proceed: () => false,
  })

  test('sends a bounded part of a broadcast, and answers ahead of it', async () => {
    const loop = newLoop()
    const served: number[] = []
    for (let i = 0; i < 3 * writesPerTurn; i++) loop.touch(member(served, i))
    loop.touch(member(served, -1, false))
    loop.end()
    expect(served).toEqual([-1])
    for (const rounds of [1, 2, 3, 3]) {
      await nextRound()
      expect(served).toHaveLength(1 + rounds * writesPerTurn)
    }
  })

  const out = { isSmall: () => false, size: () => (writesPerTurn / 2) * bytesPerWrite }

  test('sends large outboxes at once if no client has been interactive for some time', () => {
    const loop = newLoop()
    const served: number[] = []
    loop.slices.onInteractive(now - 2 * interactiveMemoryMs)
    for (let i = 0; i < 4; i++) loop.touch({ ...member(served, i), out })
    loop.end()
    expect(served).toHaveLength(4)
  })

  test('sends large outboxes in steps and in order, and small ones ahead of them', async () => {
    const loop = newLoop()
    const served: number[] = []
    loop.slices.onInteractive(now)
    for (let i = 0; i < 4; i++) loop.touch({ ...member(served, i), out })
    loop.touch(member(served, -1))
    loop.end()
    loop.touch({ ...member(served, 4), out })
    loop.end()
    for (const expected of [[-1], [0, 1], [2, 3], [4]]) {
      expect(served.splice(0)).toEqual(expected)
      await nextRound()
    }
    loop.touch({ ...member(served, 5), out })
    loop.end()
    expect(served).toEqual([5])
  })

  test('tells a shard that a broadcast is written only after its last outbox', async () => {
    const loop = newLoop()
    const served: number[] = []
    const count = await new Promise((resolve) => {
      loop.port.afterWrites(() => resolve(served.length))
      for (let i = 0; i < 3 * writesPerTurn; i++) loop.touch(member(served, i))
      loop.end()
    })
    expect(count).toBe(3 * writesPerTurn)
  })
})

describe('a shard on the thread of the sockets', () => {
  /** `read` stands for a socket that has sent something, and returns how many turns the shard has had. */
  function newThread(turnMs = 0) {
    const start = createGatewayStart(1)
    let isAsked = false
    let turns = 0
    const turn = (): boolean => {
      isAsked = false
      turns++
      return false
    }
    const shard = { isAsked: () => isAsked, isPaused: (): boolean => false, turn, onDue: () => {} }
    const time = { ...systemTime, now: () => turns * turnMs }
    const loop = new TurnLoop(new GatewayPort(start), time, shard, true)
    const read = (isAwaited: boolean): number => {
      loop.begin()
      isAsked = true
      loop.end()
      loop.afterRead(isAwaited)
      return turns
    }
    return { loop, read, shard, bell: new Doorbell(start.bell), turns: () => turns }
  }

  test('serves a single client that waits at once, and several clients together', async () => {
    const { read } = newThread()
    const rounds: number[][] = []
    for (const reads of [[true], [false], [true, true, true], [true, true], [true], [true]]) {
      rounds.push(reads.map(read))
      await nextRound()
    }
    expect(rounds).toEqual([[1], [1], [3, 3, 3], [4, 4], [5], [7]])
  })

  test.each([
    [0, 3],
    [longTurnMs, 1],
  ])('whose turns take %i ms gets %i in a row beside an interactive client', async (ms, count) => {
    const { loop, shard, turns } = newThread(ms)
    loop.slices.onInteractive(0)
    for (let i = 0; i < 3; i++) shard.onDue()
    expect(turns()).toBe(count)
    await nextRound()
    expect(turns()).toBeGreaterThan(1)
  })

  test('counts as paused bulk work while its backlogs rest', () => {
    const { loop, shard } = newThread()
    expect(loop.isBulkPaused()).toBe(false)
    shard.isPaused = () => true
    expect(loop.isBulkPaused()).toBe(true)
  })

  test('gets a turn from a poll of the bus only if another thread has sent something', () => {
    const { bell, loop, turns } = newThread()
    loop.pollBus()
    expect(turns()).toBe(0)
    bell.ring()
    loop.pollBus()
    loop.pollBus()
    expect(turns()).toBe(1)
  })
})
