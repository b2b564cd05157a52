import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { BrokerMemory } from '../../../../core/cluster/node/broker-memory.ts'
import type { ClusterDirectory } from '../../../../core/cluster/node/cluster-directory.ts'
import {
  admitRegistry,
  checkGroups,
  factsFile,
} from '../../../../core/cluster/node/cluster-directory.ts'
import { MemoryWatch } from '../../../../core/node/supervisor/memory-watch.ts'
import { nodeDisk } from '../../../../core/store/files/disk.ts'
import { slabBytes } from '../../../../shared/bus/arena.ts'
import type { ClusterMember } from '../../../../shared/cluster.ts'
import { actionRefusal, leaderMoves } from '../../../../shared/cluster.ts'

function replica(): string {
  const folder = mkdtempSync(join(tmpdir(), 'warren-test-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'files'))
  return folder
}

function members(...leads: (number[] | Partial<ClusterMember>)[]): ClusterMember[] {
  return leads.map((each, index) => ({
    name: 'abcd'[index],
    ...(Array.isArray(each) ? { groups: each } : each),
  })) as ClusterMember[]
}

test('shards take no declarations from a registry that is older than one they have had', () => {
  const folder = replica()
  const admitted = [66, 1027, 1027, 130].map((epoch) => admitRegistry(nodeDisk, folder, epoch))
  expect(admitted).toEqual([true, true, true, false])
})

test('a node does not start with another number of leaders than its data has', () => {
  const directory = { path: '/data', replica: replica() } as ClusterDirectory
  checkGroups(directory, 3)
  writeFileSync(factsFile(directory.replica), '{"groups":1}')
  checkGroups(directory, 1)
  expect(() => checkGroups(directory, 3)).toThrow(/cluster.leaders = 1: for 3, restore a backup/)
})

test('leaders are spread over the nodes that are fit, and the registry stays where it is', () => {
  expect(leaderMoves(members([0, 1, 2], [], [])).map(({ group }) => group)).toEqual([2, 1])
  expect(leaderMoves(members([0, 2], { drained: true }, [1]))).toEqual([])
  expect(leaderMoves(members([0, 2], { problem: 'it is catching up' }, [1], []))).toEqual([
    { group: 2, from: 'a', to: 'd' },
  ])
  expect(leaderMoves(members([0], [1], [2]), 'b').map(({ group }) => group)).toEqual([0, 2])
})

test('a node that leads any group cannot leave', () => {
  expect(actionRefusal(members([0], [1], [2], []), 'leave', 'b')).toMatch(/drain it first/)
  expect(actionRefusal(members([0], [1], [2], []), 'leave', 'd')).toBeUndefined()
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
