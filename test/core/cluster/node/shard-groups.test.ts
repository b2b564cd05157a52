import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { BrokerMemory } from '../../../../core/cluster/node/broker-memory.ts'
import { admitRegistry } from '../../../../core/cluster/node/cluster-directory.ts'
import { MemoryWatch } from '../../../../core/node/supervisor/memory-watch.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { slabBytes } from '../../../../shared/bus/arena.ts'

function replica(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-test-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'files'))
  return folder
}

test('shards take no declarations from a registry that is older than one they have had', () => {
  const folder = replica()
  const admitted = [66, 1027, 1027, 130].map((epoch) => admitRegistry(nodeDisk, folder, epoch))
  expect(admitted).toEqual([true, true, true, false])
})

test('the messages of one group may take only its share of the watermark, which its arena has room for', () => {
  const watch = new MemoryWatch(300 * slabBytes, 3)
  const look = (slabsUsed: number) => watch.look({ residentBytes: 0, slabsUsed, slabsIdle: 0 })
  expect([100, 101, 100].map(look)).toEqual([undefined, true, false])
})

test('the free slabs of one broker do not keep another on the same node in a memory alarm', () => {
  const memory = new BrokerMemory()
  const [one, other] = [memory.neighboursOf(0), memory.neighboursOf(2)]
  const watch = new MemoryWatch(100 * slabBytes)
  const look = () =>
    watch.look({
      residentBytes: 200 * slabBytes,
      slabsUsed: 0,
      slabsIdle: one.idleSlabs(),
    })
  other.tell(0, true)
  expect([look(), memory.isHigh]).toEqual([true, true])
  other.tell(150, false)
  expect([look(), memory.isHigh, other.idleSlabs()]).toEqual([false, false, 0])
})

test('the free slabs of a broker that has ended count until its memory is freed, but its alarm does not', async () => {
  const memory = new BrokerMemory()
  memory.neighboursOf(2).tell(150, true)
  const retired = memory.retire(2, Promise.resolve())
  expect(memory.isHigh).toBe(false)
  memory.neighboursOf(2).tell(7, false)
  const seen = () => [0, 2].map((group) => memory.neighboursOf(group).idleSlabs())
  expect(seen()).toEqual([157, 150])
  await retired
  expect(seen()).toEqual([7, 0])
})
