// When a node starts and stops its broker. The broker is a stand-in, and the tests set the time.

import { expect, test, vi } from 'vitest'
import type { NodeStatus } from '../../../core/cluster/membership.ts'
import { Membership } from '../../../core/cluster/membership.ts'
import type { LeadershipParts } from '../../../core/cluster-node/leadership.ts'
import { Leadership } from '../../../core/cluster-node/leadership.ts'
import { createLog } from '../../../shared/log.ts'

/** The node `own` of a, b and c. All name a as the leader. */
function nodeOf(own: string) {
  const membership = new Membership(own, ['a', 'b', 'c'], 1500)
  const [maintain, stop, terminate] = [vi.fn(), vi.fn(), vi.fn()]
  const broker = { state: 'serving', post: () => {}, updateTlsFiles: () => {}, stop, terminate }
  const createBroker = vi.fn(() => broker)
  const leadership = new Leadership({
    membership,
    plan: { own: { name: own }, timeoutMs: 1500 },
    replication: { maintain },
    loaded: { config: {} },
    log: createLog(() => {}),
    describeMembers: () => [],
    describeGroup: () => [],
    onMaintenance: () => {},
    onChange: () => {},
  } as unknown as LeadershipParts)
  Object.assign(leadership, own === 'a' ? { broker } : { createBroker })
  const start = performance.now() + 1000
  /** Hears the nodes with these letters, and acts. Returns the successor. */
  const at = (ms: number, heard: string, isPrepared = false): string | undefined => {
    const common = { leader: 'a', timeoutMs: 1500, position: { epoch: 65, number: 1 }, isPrepared }
    const status = (name: string) =>
      ({ ...common, name, epoch: name === 'a' ? 65 : 0 }) as NodeStatus
    for (const name of heard) membership.hear(status(name), start + ms, start + ms)
    leadership.update(status(own), start + ms)
    return leadership.successor(start + ms)
  }
  return { leadership, at, createBroker, maintain, stop, terminate }
}

test.each([
  ['the first in line', 'b', 'c', 1],
  ['the second in line', 'c', 'b', 0],
  ['a node that hears nobody', 'b', '', 0],
])('when the leader is silent for half of the timeout: %s', (_, own, other, brokers) => {
  const { at, createBroker } = nodeOf(own)
  at(0, `a${other}`)
  at(700, other)
  expect(createBroker).not.toHaveBeenCalled()
  at(800, other)
  expect(createBroker).toHaveBeenCalledTimes(brokers)
})

test('a leader that is late again and again costs one standby', () => {
  const { at, createBroker, terminate } = nodeOf('b')
  for (let ms = 0; ms < 5000; ms += 1000) {
    at(ms, 'ac')
    at(ms + 900, 'c')
  }
  expect(createBroker).toHaveBeenCalledOnce()
  expect(terminate).toHaveBeenCalledOnce()
})

test('a leader that wakes from a freeze moves no streams', () => {
  const { at, maintain } = nodeOf('a')
  at(0, 'bc')
  at(5000, '')
  expect(maintain).toHaveBeenCalledOnce()
})

test.each([
  ['it is prepared', 4100, true],
  ['the time is up', 60_000, false],
])('a leader serves for a slow successor until %s', (_, ms, isPrepared) => {
  const { at, leadership, stop } = nodeOf('a')
  leadership.handOver('drained', 'b')
  expect(at(4000, 'bc')).toBe('b')
  expect(stop).not.toHaveBeenCalled()
  at(ms, 'bc', isPrepared)
  expect(stop).toHaveBeenCalledOnce()
})

test('a leader whose successor goes away waits for another one', () => {
  const { at, leadership, stop } = nodeOf('a')
  leadership.handOver('drained', 'b')
  at(0, 'bc')
  expect(at(2000, 'c')).not.toBe('b')
  expect(stop).not.toHaveBeenCalled()
})
