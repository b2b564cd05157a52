// When a node starts and stops its broker. The broker is a stand-in, and the tests set the time.

import { expect, test, vi } from 'vitest'
import type { LeadershipParts } from '../../../../core/cluster/node/leadership.ts'
import { Leadership } from '../../../../core/cluster/node/leadership.ts'
import type { NodeStatus } from '../../../../core/cluster/rules/membership.ts'
import { Membership } from '../../../../core/cluster/rules/membership.ts'
import { createLog } from '../../../../shared/log.ts'

/** The node `own` of a, b and c. All name a as the leader. */
function nodeOf(own: string, config: object = {}, changes: Partial<NodeStatus> = {}, group = 0) {
  const memory = { memoryUsed: 10, memoryLimit: 100 }
  const membership = new Membership(own, ['a', 'b', 'c'], 1500)
  const [maintain, pauseTimers, stop, terminate] = [vi.fn(), vi.fn(), vi.fn(), vi.fn()]
  const calls = { pauseTimers, stop, terminate }
  const broker = { state: 'serving', post: () => {}, updateTlsFiles: () => {}, ...calls }
  const activate = vi.fn(function (this: { isActivated: boolean }) {
    this.isActivated = true
  })
  const createBroker = vi.fn(() => ({ ...broker, isActivated: false, activate }))
  const leadership = new Leadership({
    group,
    membership,
    plan: { own: { name: own }, timeoutMs: 1500 },
    replication: { maintain },
    loaded: { config },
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
      ({
        ...common,
        name,
        epoch: name === 'a' ? 65 : 0,
        inService: true,
        serving: true,
        process: memory,
        ...changes,
      }) as NodeStatus
    for (const name of heard) membership.hear(status(name), start + ms, start + ms)
    leadership.update(status(own), start + ms)
    return leadership.successor(start + ms)
  }
  const follow = (from: number, to: number): void => {
    for (let ms = from; ms <= to; ms += 200) at(ms, 'ac')
  }
  return { leadership, at, follow, activate, createBroker, maintain, memory, ...calls }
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

const withStandby = { 'cluster.standby': true, 'cluster.leaders': 1 }
const withThreeLeaders = { ...withStandby, 'cluster.leaders': 3 }

test('a follower keeps a standby, and activates it when it is named as the successor', () => {
  const changes = {}
  const { activate, createBroker, follow, terminate } = nodeOf('b', withStandby, changes)
  follow(0, 2000)
  expect(createBroker).not.toHaveBeenCalled()
  follow(2000, 60_000)
  expect(createBroker).toHaveBeenCalledOnce()
  expect(activate).not.toHaveBeenCalled()
  Object.assign(changes, { successor: 'b' })
  follow(60_000, 61_000)
  expect(activate).toHaveBeenCalledWith(true)
  expect(createBroker).toHaveBeenCalledOnce()
  expect(terminate).not.toHaveBeenCalled()
})

test('a node that leads another group keeps a standby only if it is next behind the leader', () => {
  const started = [...'bc'].map((own) => {
    const { at, createBroker } = nodeOf(own, withThreeLeaders, { leads: 1 })
    for (let ms = 0; ms < 5000; ms += 200) at(ms, 'abc'.replace(own, ''))
    return createBroker.mock.calls.length
  })
  expect(started).toEqual([1, 0])
})

test('a leader that is only late does not cost a follower its standby', () => {
  const { at, createBroker, follow, terminate } = nodeOf('b', withStandby)
  follow(0, 4000)
  at(4900, 'c')
  follow(5000, 9000)
  expect(createBroker).toHaveBeenCalledOnce()
  expect(terminate).not.toHaveBeenCalled()
})

test('a standby that was activated in vain is replaced', () => {
  const changes = { successor: 'b' }
  const { createBroker, follow, terminate } = nodeOf('b', withStandby, changes)
  follow(0, 4000)
  changes.successor = 'c'
  follow(5000, 9000)
  expect(terminate).toHaveBeenCalledOnce()
  expect(createBroker).toHaveBeenCalledTimes(2)
})

function refuseThread(): never {
  throw new Error('EAGAIN')
}

test('a follower that gets no thread goes on, and tries less and less often', () => {
  const { createBroker, follow, leadership } = nodeOf('b', withStandby)
  createBroker.mockImplementation(refuseThread)
  follow(0, 60_000)
  expect(createBroker).toHaveBeenCalledTimes(4)
  expect(leadership.hasFailedLately(performance.now())).toBe(false)
  createBroker.mockReset()
  follow(60_000, 100_000)
  expect(leadership.standby).toBeDefined()
})

test('a successor that gets no thread lets the leader choose another one', () => {
  const { createBroker, follow, leadership } = nodeOf('b', withStandby, { successor: 'b' })
  createBroker.mockImplementation(refuseThread)
  follow(0, 2000)
  expect(createBroker).toHaveBeenCalledOnce()
  expect(leadership.hasFailedLately(0)).toBe(true)
})

test.each([
  ['is only waiting', {}, false],
  ['is activated', { successor: 'b' }, true],
])('a standby ends while it %s', (_, changes, hasFailed) => {
  const { follow, leadership } = nodeOf('b', withStandby, changes)
  follow(0, 4000)
  leadership['onExit'](1)
  expect([leadership.standby, leadership.hasFailedLately(0)]).toEqual([undefined, hasFailed])
})

test.each([
  ['it is turned off', { 'cluster.standby': false }, {}],
  ['it takes no clients', {}, { inService: false }],
  ['it could not lead', {}, { problem: 'its disk has stalled' }],
  ['another node is taking over', {}, { serving: false }],
])('a follower starts no standby if %s', (_, config, changes) => {
  const { createBroker, follow } = nodeOf('b', { ...withStandby, ...config }, changes)
  follow(0, 10_000)
  expect(createBroker).not.toHaveBeenCalled()
})

test.each([
  { group: 0, startsBelow: 50, endsAbove: 80 },
  { group: 1, startsBelow: 30, endsAbove: 60 },
])(
  'the standby of group $group ends near the memory watermark, and comes back only far below it',
  ({ group, startsBelow, endsAbove }) => {
    const { createBroker, follow, memory, terminate } = nodeOf('b', withThreeLeaders, {}, group)
    follow(0, 3400)
    memory.memoryUsed = endsAbove - 5
    follow(3400, 4000)
    expect(terminate).not.toHaveBeenCalled()
    memory.memoryUsed = endsAbove + 5
    follow(4000, 5000)
    expect(terminate).toHaveBeenCalledOnce()
    memory.memoryUsed = startsBelow + 5
    follow(5000, 20_000)
    memory.memoryUsed = startsBelow - 5
    follow(20_000, 25_000)
    expect(createBroker).toHaveBeenCalledOnce()
    follow(25_000, 27_000)
    expect(createBroker).toHaveBeenCalledTimes(2)
  },
)

test.each([
  ['it is about to lead', withThreeLeaders, { successor: 'b' }],
  ['there is only one leader', { 'cluster.leaders': 1 }, {}],
])('a standby stays near the memory watermark if %s', (_, config, changes) => {
  const { createBroker, follow, memory, terminate } = nodeOf(
    'b',
    { ...withStandby, ...config },
    changes,
  )
  memory.memoryUsed = 95
  follow(0, 4000)
  expect(createBroker).toHaveBeenCalledOnce()
  expect(terminate).not.toHaveBeenCalled()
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
  const { at, leadership, pauseTimers, stop } = nodeOf('a')
  leadership.handOver('drained', 'b')
  expect(at(4000, 'bc')).toBe('b')
  expect(pauseTimers).not.toHaveBeenCalled()
  // What timers have set going gets a moment to reach its consumers.
  for (const later of [0, 50]) at(ms + later, 'bc', isPrepared)
  expect(stop).not.toHaveBeenCalled()
  at(ms + 150, 'bc', isPrepared)
  expect(pauseTimers).toHaveBeenCalledOnce()
  expect(stop).toHaveBeenCalledOnce()
})

test('a leader whose successor goes away waits for another one', () => {
  const { at, leadership, stop } = nodeOf('a')
  leadership.handOver('drained', 'b')
  at(0, 'bc')
  expect(at(2000, 'c')).not.toBe('b')
  expect(stop).not.toHaveBeenCalled()
})
