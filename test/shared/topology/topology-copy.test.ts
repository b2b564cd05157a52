// A topology told as changes makes the same again, from nothing or from any other.

import { expect, test } from 'vitest'
import { bindingTables } from '../../../core/model/routing/binding-tables.ts'
import { Topology } from '../../../shared/topology/topology.ts'
import { catchUp, describeTopology, summarize } from '../../../shared/topology/topology-catch-up.ts'
import type { TopologyChange } from '../../../shared/topology/topology-change.ts'
import { changesThatMake } from '../../../shared/topology/topology-copy.ts'
import { TopologyDigests } from '../../../shared/topology/topology-digests.ts'

const x = { autoDelete: false, internal: false, arguments: [] }
const q = { autoDelete: false, owner: undefined, arguments: [], shard: 1 }
const anything = { configure: '.*', write: '.*', read: '^a' }
const policy = {
  name: 'p',
  pattern: '^q',
  applyTo: 'queues',
  priority: 3,
  definition: { 'max-length': 7 },
} as const
const bound = { change: 'bound', vhost: 1, source: 'x', routingKey: 'k', arguments: [] } as const

const vhostAdded = {
  change: 'vhostAdded',
  id: 1,
  name: 'v',
  description: 'd',
  tags: ['t'],
  defaultQueueType: 'quorum',
  isProtected: true,
} as const

const made: readonly TopologyChange[] = [
  { change: 'parameterSet', vhost: undefined, component: '', name: 'g', value: 1 },
  vhostAdded,
  { change: 'vhostTraced', id: 1, traced: true },
  { change: 'vhostLimitsSet', vhost: 1, limits: { 'max-queues': 9 } },
  { change: 'policySet', vhost: 1, operator: false, policy },
  { change: 'policySet', vhost: 1, operator: true, policy: { ...policy, name: 'o' } },
  { change: 'parameterSet', vhost: 1, component: 'c', name: 'n', value: { a: [2] } },
  {
    change: 'userSet',
    name: 'u',
    incarnation: 'i',
    passwordHash: 'h',
    hashingAlgorithm: 'a',
    tags: ['admin'],
  },
  { change: 'userLimitsSet', user: 'u', limits: { 'max-channels': 4 } },
  { change: 'permissionsSet', user: 'u', vhost: 'v', ...anything },
  { change: 'topicPermissionsSet', user: 'u', vhost: 'v', exchange: 'x', write: 'w', read: 'r' },
  { change: 'exchangeDeclared', vhost: 1, id: 2, name: 'x', type: 'topic', durable: true, ...x },
  { change: 'exchangeDeclared', vhost: 1, id: 3, name: 'y', type: 'fanout', durable: false, ...x },
  {
    change: 'queueDeclared',
    vhost: 1,
    id: 4,
    name: 'q1',
    type: 'quorum',
    durable: true,
    ...q,
    arguments: [['x-max-length', { type: 'I', value: 5 }]],
  },
  { change: 'queuePaused', vhost: 1, name: 'q1', paused: true },
  {
    change: 'queueDeclared',
    vhost: 1,
    id: 5,
    name: 'q2',
    type: 'classic',
    durable: false,
    ...q,
    owner: 'me',
  },
  { ...bound, destinationKind: 'queue', destination: 'q1' },
  { ...bound, destinationKind: 'exchange', destination: 'y' },
]

function lines(changes: Iterable<TopologyChange>): string[] {
  return [...changes].map((change) => JSON.stringify(Object.entries(change).sort())).sort()
}

test('is the same again, with everything that can be declared', () => {
  const first = new Topology(bindingTables)
  for (const change of made) first.apply(change)
  expect(lines(changesThatMake(first))).toEqual(lines(made))
  const second = new Topology(bindingTables)
  second.apply({ ...vhostAdded, id: 77, name: 'was there' })
  second.become(changesThatMake(first))
  expect(lines(changesThatMake(second))).toEqual(lines(made))
  expect(second.lastId).toBe(77)
})

function topologyOf(changes: readonly TopologyChange[], secret = 'secret'): Topology {
  const topology = new Topology(bindingTables, { digests: new TopologyDigests(secret) })
  for (const change of changes) topology.apply(change)
  return topology
}

/** Returns the kinds of the changes that it has taken. */
function caughtUp(behind: Topology, ahead: Topology, sendsDigests = true): string[] {
  const applied: string[] = []
  catchUp(
    behind,
    describeTopology(ahead, sendsDigests ? summarize(behind) : { queueDigests: [] }),
    (change) => {
      applied.push(change.change)
      behind.apply(change)
    },
  )
  expect(lines(changesThatMake(behind))).toEqual(lines(changesThatMake(ahead)))
  return applied
}

test.each([true, false])(
  'catches up with whatever was added or removed, and leaves the rest alone (digests: %s)',
  (sendsDigests) => {
    for (let from = 0; from <= made.length; from++) {
      for (let to = 0; to <= made.length; to++)
        caughtUp(topologyOf(made.slice(0, from)), topologyOf(made.slice(0, to)), sendsDigests)
    }
    expect(caughtUp(topologyOf(made), topologyOf(made), sendsDigests)).toEqual([])
  },
)

test('catches up with what was changed in place', () => {
  const changed: TopologyChange[] = [
    { ...vhostAdded, change: 'vhostChanged', description: 'other' },
    { change: 'policySet', vhost: 1, operator: false, policy: { ...policy, priority: 4 } },
    {
      change: 'userSet',
      name: 'u',
      incarnation: 'i',
      passwordHash: 'new',
      hashingAlgorithm: 'a',
      tags: [],
    },
  ]
  expect(caughtUp(topologyOf(made), topologyOf([...made, ...changed]))).toEqual(
    changed.map(({ change }) => change),
  )
})

test('catches up with a queue that was replaced by one with the same name and binding', () => {
  const again: TopologyChange[] = [
    { change: 'queueDeleted', vhost: 1, name: 'q1' },
    { change: 'queueDeclared', vhost: 1, id: 6, name: 'q1', type: 'quorum', durable: true, ...q },
    { ...bound, destinationKind: 'queue', destination: 'q1' },
  ]
  expect(caughtUp(topologyOf(made), topologyOf([...made, ...again]))).toEqual([
    'queuePaused',
    'queueDeleted',
    'queueDeclared',
    'bound',
  ])
})

test('catches up with a queue that was altered, and keeps it', () => {
  const flags = { hasQuorumLevels: true, fillsScheduledLevel: false, isUnsorted: true }
  const altered = { change: 'queueAltered', vhost: 1, name: 'q1', arguments: [] } as const
  const alteration = { revision: 1, earlier: [[]], ...flags }
  const wanted = topologyOf([...made, { ...altered, type: 'classic', alteration }])
  expect(caughtUp(topologyOf(made), wanted)).toEqual(['queueAltered'])
})

const toQ1 = { ...bound, destinationKind: 'queue', destination: 'q1' } as const

test('leaves out the queues that both have, in whatever order they were bound', () => {
  const more = ['a', 'b'].map((routingKey) => ({ ...toQ1, routingKey }))
  const behind = topologyOf([...made, ...more])
  const description = describeTopology(topologyOf([...made, ...more.reverse()]), summarize(behind))
  expect(description.sameQueues).toEqual([4, 5])
  expect(description.changes.map(({ change }) => change)).not.toContain('queueDeclared')
  expect(JSON.stringify(description.bindings)).not.toContain('q1')
})

test.each<[string, TopologyChange[]]>([
  ['another key', [{ ...toQ1, routingKey: '"\0ü' }]],
  ['other arguments', [{ ...toQ1, arguments: [['a', { type: 'I', value: 5 }]] }]],
  ['a key that is too long for a batch', [{ ...toQ1, routingKey: 'k'.repeat(70_000) }]],
  ['another exchange', [{ ...toQ1, source: 'y' }]],
  [
    'a new exchange of the same name',
    [
      { change: 'exchangeDeleted', vhost: 1, name: 'x' },
      {
        change: 'exchangeDeclared',
        vhost: 1,
        id: 6,
        name: 'x',
        type: 'topic',
        durable: true,
        ...x,
      },
      toQ1,
    ],
  ],
  ['many others', Array.from({ length: 600 }, (_, key) => ({ ...toQ1, routingKey: `${key}` }))],
])('catches up again after a binding has given way to %s', (_, changes) => {
  const [behind, ahead] = [topologyOf(made), topologyOf(made)]
  expect(caughtUp(behind, ahead)).toEqual([])
  for (const change of [{ ...toQ1, change: 'unbound' } as const, ...changes]) ahead.apply(change)
  expect(caughtUp(behind, ahead)).toContain('bound')
})

test.each([100, 400, 699])('notices that the binding %i is missing among hundreds', (missing) => {
  const all = Array.from({ length: 600 }, (_, at) => ({ ...toQ1, routingKey: `${100 + at}` }))
  const others = all.with(missing - 100, { ...toQ1, routingKey: `${missing}.other` })
  expect(caughtUp(topologyOf([...made, ...others]), topologyOf([...made, ...all]))).toEqual([
    'unbound',
    'bound',
  ])
})

test.each<TopologyChange>([
  { ...toQ1, change: 'unbound' },
  { change: 'exchangeDeleted', vhost: 1, name: 'x' },
])('after $change, a queue has the digest of one that never had the binding', (change) => {
  const unbound = topologyOf(made.filter((each) => each.change !== 'bound'))
  expect(summarize(topologyOf([...made, change])).queueDigests).toEqual(
    summarize(unbound).queueDigests,
  )
})

test('digests that were made with another secret only cost time', () => {
  const [behind, ahead] = [topologyOf(made, 'other'), topologyOf(made)]
  expect(describeTopology(ahead, summarize(behind)).sameQueues).toEqual([5])
  expect(caughtUp(behind, ahead)).toEqual([])
})
