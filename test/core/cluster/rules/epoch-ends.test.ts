import { afterAll, expect, test } from 'vitest'
import { readCheckpoint, writeCheckpoint } from '../../../../core/cluster/replica/checkpoint.ts'
import { Replica } from '../../../../core/cluster/replica/replica.ts'
import { lacksBlocks } from '../../../../core/cluster/rules/epoch-ends.ts'
import { newFolder, removeFolders } from '../../store/store-bench.ts'
import { blockOf, events, fastDisk } from '../replica/support.ts'

afterAll(removeFolders)

/** The position after blocks with these numbers in each epoch, and a restart after each block. */
function positionAfter(epochs: number[], numbers: number[], folder = newFolder()) {
  for (const epoch of epochs) {
    for (const number of numbers) {
      const replica = new Replica(fastDisk, folder, events)
      replica.write({ ...blockOf(number, []), id: { epoch, number } })
      replica.close()
    }
  }
  return readCheckpoint(folder).all
}

function historyAfter(epochs: number[], numbers: number[]) {
  const { id, ends = [] } = positionAfter(epochs, numbers)
  return { position: id, epochEnds: ends }
}

test.each([
  ['is behind', 200, 1, false],
  ['has all of an epoch', 200, 2, false],
  ['has more of an epoch', 200, 3, true],
  ['has more of the last epoch', 500, 3, true],
  ['has an epoch that the leader has skipped', 250, 1, true],
  ['is ahead of an old status', 600, 9, false],
  ['follows the next leader already', 700, 1, false],
  ['is too old to tell', 100, 3, false],
])('a node that %s', (_, epoch, number, isLost) => {
  const leader = historyAfter([100, 200, 300, 400, 500, 600], [1, 2])
  expect(lacksBlocks(leader, { position: { epoch, number }, epochEnds: [] })).toBe(isLost)
})

test('a leader that uses an epoch again is told by the epoch before', () => {
  const own = historyAfter([100, 200], [1, 2])
  expect(lacksBlocks(historyAfter([100, 200], [1]), own)).toBe(true)
  expect(lacksBlocks(historyAfter([100, 200, 300], [1, 2]), own)).toBe(false)
})

test('nothing is concluded from a restored backup', () => {
  expect(lacksBlocks(historyAfter([100], [1]), historyAfter([1], [5]))).toBe(false)
})

test('a checkpoint has room for them after a million takeovers and a trillion blocks', () => {
  const [folder, number] = [newFolder(), 10 ** 12 - 1]
  const epochs = [1, 2, 3, 4, 5, 6].map((each) => 64_000_000 + each)
  const position = positionAfter(epochs, [number], folder)
  const all = { ...position, seen: [number, number], ops: 10_000, exactAt: position.id }
  const checkpoint = { all, exceptStreams: { ...all, ops: 10_001 } }
  writeCheckpoint(fastDisk, folder, checkpoint)
  expect(readCheckpoint(folder)).toEqual(checkpoint)
})
