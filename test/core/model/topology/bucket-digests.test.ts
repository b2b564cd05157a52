// If two digests were the same by mistake, a shard would go on with permissions that have been taken away.

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { bindingTables } from '../../../../core/model/routing/binding-tables.ts'
import type { RegistryOp } from '../../../../core/model/topology/registry-op.ts'
import { nodeUser } from '../../../../shared/topology/permissions.ts'
import { Topology } from '../../../../shared/topology/topology.ts'
import {
  catchUp,
  describeTopology,
  summarize,
} from '../../../../shared/topology/topology-catch-up.ts'
import type { TopologyChange } from '../../../../shared/topology/topology-change.ts'
import { changesThatMake } from '../../../../shared/topology/topology-copy.ts'
import { TopologyDigests } from '../../../../shared/topology/topology-digests.ts'
import { opsOn } from './every-op.ts'
import { addUser, newNode } from './fixture.ts'

function topologyOf(changes: Iterable<TopologyChange>): Topology {
  const topology = new Topology(bindingTables, { digests: new TopologyDigests('secret') })
  topology.become(changes)
  return topology
}

const linesOf = (topology: Topology): string =>
  Array.from(changesThatMake(topology), (each) => JSON.stringify(each))
    .sort()
    .join('\n')
const digestsOf = (topology: Topology): string =>
  Buffer.from(summarize(topology).bucketDigests ?? []).toString('hex')

function expectToCatchUp(behind: Topology, ahead: Topology): void {
  catchUp(behind, describeTopology(ahead, summarize(behind)), (change) => behind.apply(change))
  expect(linesOf(behind)).toBe(linesOf(ahead))
  expect(digestsOf(behind) === digestsOf(ahead)).toBe(true)
}

function moreOpsOn(vhost: string, name: string, other: string): RegistryOp[] {
  const policy = { vhost, name, operator: true }
  const parameter = { vhost, component: 'federation-upstream', name }
  return [
    { op: 'traceVhost', name: vhost, traced: name === other },
    { op: 'changeVhost', name: vhost, tags: [other], isProtected: false },
    { op: 'changePassword', name, password: other },
    { op: 'setPolicy', ...policy, pattern: other, definition: { 'max-length': 1 } },
    { op: 'clearPolicy', ...policy },
    { op: 'setParameter', ...parameter, value: { uri: `amqp://${other}` } },
    { op: 'clearParameter', ...parameter },
  ]
}

test('a topology catches up after each change, and after any series of them', async () => {
  const name = fc.constantFrom('a', 'b')
  const step = fc.tuple(fc.nat(), fc.constantFrom('/', 'v'), name, name, fc.nat(19))
  const seen = new Set<string>()
  await fc.assert(
    fc.property(fc.noBias(fc.array(step, { minLength: 100, maxLength: 200 })), (steps) => {
      const node = newNode()
      const copy = () => topologyOf(changesThatMake(node.topology))
      const [ahead, close] = [copy(), copy()]
      let far = copy()
      for (const [kind, vhost, first, second, chance] of steps) {
        const ops = [...opsOn(vhost, first, second), ...moreOpsOn(vhost, first, second)]
        const actor = { user: nodeUser, vhost, owner: '' }
        const decision = node.ask(ops[kind % ops.length] as RegistryOp, actor)
        if (decision.kind !== 'decided' || decision.changes.length === 0) continue
        for (const change of decision.changes) {
          seen.add(change.change)
          ahead.apply(change)
        }
        expectToCatchUp(close, ahead)
        if (chance > 1) continue
        // A shard can also have changes that the next registry has lost.
        expectToCatchUp(...(chance === 0 ? ([far, ahead] as const) : ([copy(), far] as const)))
        far = copy()
        expect(digestsOf(far) === digestsOf(ahead)).toBe(true)
      }
    }),
    { numRuns: 12 },
  )
  expect(seen.size).toBeGreaterThan(20)
})

test.each(['configure', 'write', 'read'])(
  'a change of only the %s pattern is noticed',
  (access) => {
    const node = newNode()
    const all = { user: 'guest', vhost: '/', configure: '.*', write: '.*', read: '.*' }
    node.must({ op: 'setTopicPermissions', exchange: 'x', ...all })
    const copy = () => topologyOf(changesThatMake(node.topology))
    const behind = copy()
    node.must({ op: 'setPermissions', ...all, [access]: '' })
    expectToCatchUp(behind, copy())
    node.must({ op: 'setTopicPermissions', exchange: 'x', ...all, [access]: '' })
    expectToCatchUp(behind, copy())
  },
)

test('permissions come back for a vhost that was replaced by one of the same name', () => {
  const node = newNode()
  const withVhost = (): Topology => {
    node.ask({ op: 'deleteVhost', name: 'v' })
    node.must({ op: 'addVhost', name: 'v' })
    node.must({
      op: 'setPermissions',
      user: 'guest',
      vhost: 'v',
      configure: '',
      write: '',
      read: '',
    })
    return topologyOf(changesThatMake(node.topology))
  }
  expectToCatchUp(withVhost(), withVhost())
})

test('of thousands of users, only a few are sent when one has changed', () => {
  const node = newNode()
  for (let i = 0; i < 2000; i++) addUser(node, `u${i}`)
  const behind = topologyOf(changesThatMake(node.topology))
  expect(describeTopology(behind, summarize(behind)).changes).toEqual([])
  node.must({ op: 'clearPermissions', user: 'u7', vhost: '/' })
  const ahead = topologyOf(changesThatMake(node.topology))
  expect(describeTopology(ahead, summarize(behind)).changes.length).toBeLessThan(30)
  expectToCatchUp(behind, ahead)
})

test('a version that sends only the digests of queues gets all users', () => {
  const topology = topologyOf(changesThatMake(newNode().topology))
  const { changes } = describeTopology(topology, { queueDigests: [] })
  expect(changes.map(({ change }) => change)).toContain('userSet')
})
