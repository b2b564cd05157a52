import { expect, test } from 'vitest'
import { describeNode } from '../../../../core/cluster/node/member-views.ts'
import { RouteWatch } from '../../../../core/cluster/node/route-watch.ts'
import type { NodeStatus } from '../../../../core/cluster/rules/membership.ts'

/** The seconds of a minute in which node b is reported. */
function reports(at: (second: number) => { isHeard?: boolean; problem?: string }): number[] {
  const watch = new RouteWatch()
  return [...Array(60).keys()].filter((second) => {
    const { isHeard, problem } = at(second)
    const heard = new Set(isHeard ? ['b'] : [])
    return watch.look([{ name: 'b', nodeProblem: problem }], heard, second * 1000).includes('b')
  })
}

test('a node that is up but sends no beats is reported once for each silence', () => {
  expect(reports(() => ({}))).toEqual([10])
  expect(reports((second) => ({ isHeard: second === 30 }))).toEqual([10, 41])
  expect(reports((second) => ({ isHeard: second % 10 === 0 }))).toEqual([])
  expect(reports(() => ({ problem: 'it waits for its nats-server' }))).toEqual([])
})

test.each<[string, Record<string, string[]>, string[]]>([
  ['all routes are there', {}, []],
  ['the leader and a follower lack a route', { b: ['a'], a: ['b'] }, ['a']],
  ['only one side has noticed that', { b: ['c'] }, ['c']],
  ['two followers lack a route', { a: ['c'], c: ['a'] }, ['c']],
  ['the leader has no route at all', { b: ['a', 'c'], a: ['b'], c: ['b'] }, ['b']],
])('if %s, the nodes that count for the majority all have routes', (_, unrouted, notCounted) => {
  const common = { position: { epoch: 66, number: 1 }, members: {}, isServerCurrent: true }
  const statuses = [...'abc'].map(
    (name) =>
      ({ ...common, name, epoch: 66, unrouted: unrouted[name] ?? [] }) as unknown as NodeStatus,
  )
  const members = [...'abc'].map((name) => describeNode(name, statuses[1], statuses))
  expect(members.filter(({ problem }) => problem).map(({ name }) => name)).toEqual(notCounted)
})
