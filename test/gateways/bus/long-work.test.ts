import { expect, test } from 'vitest'
import { BusChannel } from '../../../gateways/bus/bus-channel.ts'
import { workInSteps } from '../../../gateways/bus/long-work.ts'
import type { Gradual } from '../../../shared/gradual.ts'
import { BusRig } from './bus-rig.ts'

class Rig extends BusRig {
  readonly steps: (() => void)[] = []
  readonly done: string[] = []

  constructor() {
    super()
    this.host.deferReplay = (step) => this.steps.push(() => step(false))
    this.open()
  }

  *work(name: string, steps: number): Gradual<string> {
    try {
      for (let step = 1; step <= steps; step++) {
        if (step > 1) yield
        this.done.push(`${name} ${step}`)
      }
      return name
    } finally {
      this.done.push(`${name} ends`)
    }
  }

  /** Asks on a new channel. The shard answers at the next `settle`. */
  askCostly(handle: () => Gradual<unknown>): BusChannel {
    const channel = new BusChannel(this.bus, { onError: () => undefined })
    channel.requestCostly(0, { op: 'sync', channel: channel.slot }, function* () {
      yield* handle()
    })
    return channel
  }

  nextStep(): void {
    this.steps.shift()?.()
    this.settle()
  }
}

test('short work is done at once', () => {
  const rig = new Rig()
  workInSteps(rig.bus, rig.work('a', 1), (name) => rig.done.push(`result ${name}`))
  expect(rig.done).toEqual(['a 1', 'a ends', 'result a'])
  expect([rig.bus.waits, rig.steps]).toEqual([0, []])
})

test('the client is not read during long work, and the host is woken afterwards', () => {
  const rig = new Rig()
  workInSteps(rig.bus, rig.work('a', 3))
  rig.nextStep()
  expect(rig.done).toEqual(['a 1', 'a 2'])
  expect(rig.bus.waits).not.toBe(0)
  expect(rig.wakeAt).toBe(Number.POSITIVE_INFINITY)
  rig.nextStep()
  expect([rig.bus.waits, rig.wakeAt]).toEqual([0, rig.now])
})

test('work ends without a result when its connection is closed', () => {
  const rig = new Rig()
  workInSteps(rig.bus, rig.work('a', 3), () => rig.done.push('result'))
  rig.bus.close(() => undefined)
  rig.nextStep()
  expect([rig.done, rig.steps]).toEqual([['a 1', 'a ends'], []])
})

test('a costly request is sent only when the answer before it is handled', () => {
  const rig = new Rig()
  rig.askCostly(() => rig.work('a', 2))
  rig.askCostly(() => rig.work('b', 1))
  rig.settle()
  expect(rig.askedOf('sync')).toHaveLength(1)
  rig.nextStep()
  expect(rig.done).toEqual(['a 1', 'a 2', 'a ends', 'b 1', 'b ends'])
})

test('a channel that is closed while its answer is handled does not hold up the next', () => {
  const rig = new Rig()
  const first = rig.askCostly(() => rig.work('a', 3))
  rig.askCostly(() => rig.work('b', 1))
  rig.settle()
  first.close(() => undefined)
  rig.nextStep()
  expect(rig.done).toEqual(['a 1', 'b 1', 'b ends'])
})

test('nor does an exception', () => {
  const rig = new Rig()
  rig.askCostly(function* () {
    yield
    throw new Error('a bug')
  })
  rig.askCostly(() => rig.work('b', 1))
  rig.settle()
  expect(() => rig.nextStep()).toThrow('a bug')
  rig.settle()
  expect(rig.done).toEqual(['b 1', 'b ends'])
})
