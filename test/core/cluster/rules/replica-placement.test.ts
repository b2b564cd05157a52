import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { MemberList } from '../../../../core/cluster/rules/member-list.ts'
import {
  changed,
  firstList,
  fromStored,
  groupsOn,
  withMoveBegun,
  withMoveEnded,
  withNode,
  withoutNode,
} from '../../../../core/cluster/rules/member-list.ts'
import { placeFirst, plannedMoves } from '../../../../core/cluster/rules/replica-placement.ts'

const letters = 'abcdefghijklmno'
const address = (name: string) => ({ name, host: name, port: 1 })

function sitesOf({ nodes }: MemberList, zones = 0) {
  return nodes.map(({ name }) => ({
    name,
    zone: zones === 0 ? undefined : `${letters.indexOf(name) % zones}`,
    stored: [] as number[],
  }))
}

function founded(size: number, { groups = size, replicas = 3, zones = 0 } = {}): MemberList {
  const list = firstList([...letters.slice(0, size)].map(address), groups, replicas)
  return placeFirst(list, sitesOf(list, zones))
}

/** Returns the list after all moves, and how many they were. */
function settle(list: MemberList, sites = sitesOf(list), served = (_: number) => true) {
  const moves = [...plannedMoves(list, sites, served)]
  const after = moves.reduce((now, move) => withMoveEnded(withMoveBegun(now, move), move), list)
  return { after, moves: moves.length }
}

const loads = (list: MemberList) => list.nodes.map(({ name }) => groupsOn(list, name).length)

test.each([3, 4, 5, 6, 9, 15])('each of %i founders leads one group and holds three', (size) => {
  const list = founded(size)
  expect(list.holders.map(([first]) => first).join('')).toBe(letters.slice(0, size))
  expect(new Set(loads(list))).toEqual(new Set([3]))
  expect([list.version, settle(list).moves]).toEqual([0, 0])
})

test('all founders come to the same placement, in whichever order they have heard each other', () => {
  const list = firstList([...'abcdefg'].map(address), 7)
  expect(placeFirst(list, sitesOf(list, 3).reverse())).toEqual(placeFirst(list, sitesOf(list, 3)))
})

test('each group begins on a node that has restored the backup', () => {
  const list = firstList([...'abcdef'].map(address), 6)
  const stored = [0, 1, 2, 3, 4, 5]
  const founders = sitesOf(list).map((site) => (site.name === 'e' ? { ...site, stored } : site))
  const placed = placeFirst(list, founders)
  expect(groupsOn(placed, 'e')).toEqual(stored)
  expect(new Set(loads(settle(placed).after))).toEqual(new Set([3]))
})

test('three nodes that become six move no more than they have to', () => {
  const grown = [...'def'].map(address).reduce(withNode, founded(3))
  const { after, moves } = settle(grown)
  expect([loads(after).sort(), moves]).toEqual([[1, 1, 1, 2, 2, 2], 3])
  expect([...'def'].flatMap((name) => groupsOn(after, name)).sort()).toEqual([0, 1, 2])
})

test('while a node is down, only what is missing is made up for', () => {
  const list = withNode(founded(5), address('f'))
  const upOf = (of: MemberList) => sitesOf(of).filter(({ name }) => name !== 'a')
  expect(settle(list, upOf(list)).moves).toBe(0)
  const without = withoutNode(list, 'b')
  expect(settle(without, upOf(without)).moves).toBe(3)
  const [stopped] = groupsOn(list, 'b')
  expect(settle(without, upOf(without), (group) => group !== stopped).moves).toBe(2)
})

test('a node that leaves keeps a replica until its group has three others', () => {
  const short = withoutNode(changed(founded(5), { leaving: 'a' }), 'b')
  expect([...plannedMoves(short, sitesOf(short), (group) => group === 0)]).toEqual([
    { group: 0, to: expect.any(String) },
    { group: 0, from: 'a', to: expect.any(String) },
  ])
  expect(groupsOn(settle(withoutNode(short, 'c')).after, 'a')).toEqual(groupsOn(short, 'a'))
})

test.each([
  [3, 3],
  [4, 5],
  [5, 5],
])('a released cluster of %i nodes keeps all its replicas', (size, replicas) => {
  const { holders: _, replicas: __, ...stored } = founded(size)
  const list = fromStored(stored, 2)
  expect([list.replicas, loads(list), settle(list).moves]).toEqual([
    replicas,
    Array(size).fill(2),
    0,
  ])
})

test('after any joins and leaves, each group is in as many zones as there are, and no move leaves it short', async () => {
  const steps = fc.array(fc.oneof(fc.constantFrom('join', 'resize'), fc.nat(14)), { maxLength: 12 })
  const founders = fc.integer({ min: 3, max: 9 })
  await fc.assert(
    fc.property(founders, fc.constantFrom(0, 2, 3, 4), steps, (size, zones, changes) => {
      let list = founded(size, { zones })
      for (const change of changes) {
        const names = list.nodes.map(({ name }) => name)
        const free = [...letters].find((name) => !names.includes(name))
        if (change === 'join' && free) list = withNode(list, address(free))
        else if (change === 'resize') list = changed(list, { replicas: 8 - list.replicas })
        else if (typeof change === 'number' && names.length > 3)
          list = changed(list, { leaving: names[change % names.length] })
        for (const move of plannedMoves(list, sitesOf(list, zones), () => true)) {
          list = withMoveEnded(withMoveBegun(list, move), move)
          expect(new Set(list.holders[move.group]).size).toBeGreaterThanOrEqual(3)
        }
        if (list.leaving !== undefined) {
          expect(groupsOn(list, list.leaving)).toEqual([])
          list = withoutNode(list, list.leaving)
          list = settle(list, sitesOf(list, zones)).after
        }
        const sites = sitesOf(list, zones)
        const zonesOf = (some: typeof sites) =>
          new Set(some.map(({ name, zone }) => zone ?? name)).size
        for (const holders of list.holders) {
          expect(holders).toHaveLength(Math.min(list.replicas, sites.length))
          const own = sites.filter(({ name }) => holders.includes(name))
          expect(zonesOf(own)).toBe(Math.min(holders.length, zonesOf(sites)))
        }
        if (zones === 0) expect(Math.max(...loads(list)) - Math.min(...loads(list))).toBeLessThan(2)
      }
    }),
    { numRuns: 60 },
  )
})
