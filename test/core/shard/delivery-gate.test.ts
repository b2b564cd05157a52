import { expect, test } from 'vitest'
import { DeliveryGate } from '../../../core/shard/delivery-gate.ts'
import { createDoorbell, Doorbell } from '../../../shared/bus/doorbell.ts'
import { Lane } from '../../../shared/bus/lane.ts'
import { createRing, RingReader, RingWriter } from '../../../shared/bus/ring.ts'

test('records leave in order, each when the deliveries up to it are committed', () => {
  const ring = createRing(1024)
  const [lane, reader] = [
    new Lane(new RingWriter(ring), new Doorbell(createDoorbell())),
    new RingReader(ring),
  ]
  const log = { committedUpTo: 0, deliveryBarrier: () => 0 }
  const gate = new DeliveryGate(log)
  const turn = (record: number, barrier: number, committedUpTo: number): unknown[] => {
    Object.assign(log, { committedUpTo, deliveryBarrier: () => barrier })
    lane.short(1, record)
    gate.update()
    gate.flush(lane)
    reader.look()
    const seen = []
    for (let i = reader.next(); i >= 0; i = reader.next()) seen.push(reader.words[i + 1])
    return seen
  }
  expect(turn(1, 0, 0)).toEqual([1])
  expect(turn(2, 10, 0)).toEqual([])
  expect(turn(3, 10, 9)).toEqual([])
  expect(turn(4, 20, 10)).toEqual([2, 3])
  expect(turn(5, -1, 25)).toEqual([4])
  expect(turn(6, 30, 25)).toEqual([])
  expect(turn(7, 30, 30)).toEqual([5, 6, 7])
})
