import { expect, test } from 'vitest'
import { OffsetWriter } from '../../../../core/model/stream/offset-writer.ts'
import type { ShardClock } from '../../../../core/model/time/clock.ts'
import { TimerWheel } from '../../../../core/model/time/timer-wheel.ts'
import { createNodeWords, NodeWord } from '../../../../shared/bus/link.ts'

function setUp() {
  const [nodeWords, timers, clock] = [
    new Int32Array(createNodeWords()),
    new TimerWheel(),
    { now: 0 },
  ]
  const writer = new OffsetWriter({ nodeWords, timers, clock: clock as ShardClock })
  const openStream = () => {
    const [latest, written] = [new Map<string, number>(), [] as [string, number][]]
    const stream = {
      deleted: false,
      written,
      log: { storeOffset: (name: string, offset: number) => written.push([name, offset]) },
      storedOffset: (name: string) => latest.get(name),
      store(names: number, offset: number): void {
        for (let index = 0; index < names; index++) {
          latest.set(`reader ${index}`, offset)
          writer.write(stream, `reader ${index}`)
        }
      },
    }
    return stream
  }
  const passSecond = (): void => {
    clock.now += 1000
    timers.advance(clock.now, Number.POSITIVE_INFINITY)
  }
  nodeWords[NodeWord.severeDisk] = 1
  return { nodeWords, timers, openStream, passSecond }
}

test('few offsets are written while the disks are nearly full, and the latest ones afterwards', () => {
  const { nodeWords, timers, openStream, passSecond } = setUp()
  const stream = openStream()
  for (let offset = 1; offset <= 100; offset++) stream.store(500, offset)
  expect(stream.written[0]).toEqual(['reader 0', 1])
  passSecond()
  expect(stream.written.length).toBeLessThan(60)
  nodeWords[NodeWord.severeDisk] = 0
  passSecond()
  expect(stream.written.length).toBeLessThan(560)
  expect([...new Map(stream.written).values()]).toEqual(Array(500).fill(100))
  expect(timers.count).toBe(0)
})

test('the readers of one stream do not keep those of another waiting, and a deleted stream gets nothing', () => {
  const { openStream, passSecond } = setUp()
  const [busy, deleted, quiet] = [openStream(), openStream(), openStream()]
  busy.store(500, 1)
  deleted.store(1, 1)
  deleted.deleted = true
  quiet.store(1, 7)
  passSecond()
  passSecond()
  expect([deleted.written, quiet.written]).toEqual([[], [['reader 0', 7]]])
})
