import { expect, test } from 'vitest'
import { manage, sender, transfer } from '../../../fuzz/seeds/amqp10.ts'
import { Amqp10Rig } from './session-rig.ts'

function rigAfter(...frames: Buffer[]): Amqp10Rig {
  const rig = new Amqp10Rig()
  rig.enter()
  for (const frame of frames) rig.write(frame)
  return rig
}

test.each([
  ['a queue', [sender('/queues/q')]],
  ['the management node', manage()],
])('tiny parts of a message to %s do not fill the heap', (_, attach) => {
  const rig = rigAfter(...attach)
  const parts = [0, 1].map((size) => transfer(0, Buffer.alloc(size), { more: true, settled: true }))
  const chunk = Buffer.concat(new Array(1000).fill(Buffer.concat(parts)))
  const heapUsed = (): number => {
    globalThis.gc?.()
    return process.memoryUsage().heapUsed
  }
  const before = heapUsed()
  for (let i = 0; i < 25; i++) rig.write(chunk)
  expect(heapUsed() - before).toBeLessThan(3_000_000)
  expect([...rig.toldOf('detach'), ...rig.toldOf('end')]).toEqual([])
})
