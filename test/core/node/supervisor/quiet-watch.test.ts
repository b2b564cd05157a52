import { expect, test } from 'vitest'
import {
  lookMs,
  QuietWatch,
  quietLooksAfter,
} from '../../../../core/node/supervisor/quiet-watch.ts'

const idleBytes = 70e6

/** A process that has started, and has 40 MB of garbage. */
function startedNode() {
  const node = { busyMs: 500, bytes: idleBytes + 40e6 }
  const calls: string[] = []
  const watch = new QuietWatch({
    busyMs: () => node.busyMs,
    residentBytes: () => node.bytes,
    collectGarbage: (after) => calls.push(`collect after ${after}`),
    trim: () => {
      calls.push('trim')
      node.bytes = idleBytes
    },
  })
  /** Returns what the watch has done in so many looks, while the process has used that share of a core. */
  const run = (looks: number, share: number): string[] => {
    for (let look = 0; look < looks; look++) {
      node.busyMs += share * lookMs
      watch.look()
    }
    return calls.splice(0)
  }
  return { node, run }
}

test('a quiet node gives back what its start has left, and then leaves its threads alone', () => {
  const { run } = startedNode()
  expect(run(4, 0.005)).toEqual(['collect after start', 'trim'])
  expect(run(1000, 0.005)).toEqual([])
})

test('no thread is held up while the node has work, however it grows', () => {
  const { node, run } = startedNode()
  node.bytes *= 10
  expect(run(1000, 0.05)).toEqual([])
})

test('the memory of a load stays during short pauses, and goes back in a long one', () => {
  const { node, run } = startedNode()
  run(4, 0)
  node.bytes += 50e6
  run(1, 1)
  for (let burst = 0; burst < 10; burst++)
    expect([...run(quietLooksAfter.load - 1, 0), ...run(1, 1)]).toEqual([])
  expect(run(quietLooksAfter.load + 1, 0)).toEqual(['collect after load', 'trim'])
})

test('the trim waits until the threads have done their collections', () => {
  const { run } = startedNode()
  expect(run(3, 0)).toEqual(['collect after start'])
  expect(run(2, 0.1)).toEqual([])
  expect(run(1, 0)).toEqual(['trim'])
})

test('a node that has hardly grown is not collected again', () => {
  const { node, run } = startedNode()
  run(4, 0)
  node.bytes += 4e6
  expect([...run(1, 1), ...run(1000, 0)]).toEqual([])
})
