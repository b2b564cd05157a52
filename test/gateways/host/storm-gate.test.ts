// When the connections of a storm are set up, on a clock that the test moves.

import { expect, test } from 'vitest'
import { StormGate } from '../../../gateways/host/storm-gate.ts'

const start = 100_000

class Door {
  now = start
  /** For each connection in the order of their arrival, when it was let in. */
  readonly times: number[] = []
  /** When the client that waits for answers has connected, if there is one. */
  clientSince: number | undefined = 0
  private timers: (() => void)[] = []
  private arrived = 0
  private readonly gate: StormGate

  constructor(spreadMs = 4000) {
    const callAt = (_: number, call: () => void): number => this.timers.push(call)
    const time = { now: () => this.now, wall: () => 0, callAt }
    this.gate = new StormGate(time, spreadMs, (accept) => accept())
  }

  /** In each millisecond, `perMs` connections come. */
  run(ms: number, perMs = 0): this {
    for (let i = 0; i < ms; i++) {
      for (let k = 0; k < perMs; k++) this.connect()
      if (this.clientSince !== undefined) this.gate.onInteractive(this.now, this.clientSince)
      this.now++
      for (const call of this.timers.splice(0)) call()
    }
    return this
  }

  get waiting(): number {
    return this.arrived - this.times.length
  }

  get lastMs(): number {
    return (this.times.at(-1) as number) - start
  }

  private connect(): void {
    const number = this.arrived++
    this.gate.admit(() => {
      expect(this.times).toHaveLength(number)
      this.times.push(this.now)
    })
  }
}

test('a few connections at once, or a steady 500 a second, are not held', () => {
  const door = new Door().run(3, 10)
  for (let i = 0; i < 2000; i++) expect(door.run(1).run(1, 1).waiting).toBe(0)
})

test('a small storm is admitted at 600 a second', () => {
  const door = new Door().run(60, 10).run(4000)
  expect(door.waiting).toBe(0)
  expect(door.lastMs).toBeGreaterThan(900)
  expect(door.lastMs).toBeLessThan(1000)
})

test('a large one is spread evenly, and is in when the time is over', () => {
  const door = new Door().run(80, 100).run(1920)
  expect(door.times.length / 8000).toBeCloseTo(0.5, 1)
  expect(door.run(2000).waiting).toBe(0)
})

test('connections that keep coming fast are held only at first, and again after a calm', () => {
  const door = new Door()
  expect(door.run(3000, 2).waiting).toBeGreaterThan(0)
  expect(door.run(1000, 2).waiting).toBe(0)
  expect(door.run(5000, 2).waiting).toBe(0)
  expect(door.run(1000).run(100, 2).waiting).toBeGreaterThan(0)
})

test('nobody is held for the clients of the storm itself, for none, or if it is turned off', () => {
  const [own, none, off] = [new Door(), new Door(), new Door(0)]
  own.clientSince = start
  none.clientSince = undefined
  for (const door of [own, none, off]) expect(door.run(100, 10).waiting).toBe(0)
})

test('all are let in a second after the last client has become quiet', () => {
  const door = new Door().run(200, 10)
  door.clientSince = undefined
  expect(door.run(990).waiting).toBeGreaterThan(0)
  expect(door.run(10).waiting).toBe(0)
})
