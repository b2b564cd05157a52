import { expect, test } from 'vitest'
import { LeaderSpread } from '../../../../core/cluster/node/leader-spread.ts'
import type { ClusterMember } from '../../../../shared/cluster.ts'

/** Node a leads all three groups. Returns the seconds in which a hand-over is begun, which takes two. */
function handOvers(
  changes: (second: number) => Partial<ClusterMember>,
  spread = new LeaderSpread(),
): number[] {
  const leads: Record<string, number[]> = { a: [0, 1, 2], b: [], c: [] }
  const begun: number[] = []
  let finish = () => {}
  for (let second = 0; second < 90; second++) {
    if (second === (begun.at(-1) ?? 90) + 2) finish()
    const members = Object.entries(leads).map(([name, groups]) => ({
      name,
      groups,
      replicas: [0, 1, 2],
    }))
    Object.assign(members[0] as object, changes(second))
    const move = spread.look(members as unknown as ClusterMember[], second * 1000)
    if (move === undefined) continue
    begun.push(second)
    finish = () => {
      leads[move.from] = leads[move.from]?.filter((group) => group !== move.group) ?? []
      leads[move.to]?.push(move.group)
    }
  }
  return begun
}

test('leaders even out after half a minute, one after the other', () => {
  expect(handOvers(() => ({}))).toEqual([30, 32])
})

test('they do so at once for an operator, and when replicas have moved', () => {
  const spread = new LeaderSpread()
  spread.ask()
  expect(handOvers(() => ({}), spread)).toEqual([0, 2])
  const resizing = { move: undefined, text: '', movesLeft: 1 }
  expect(handOvers((second) => (second < 40 ? { resizing } : {}))).toEqual([40, 42])
})

test('they stay on a node to which an operator has moved them', () => {
  expect(handOvers(() => ({ isFavoured: true }))).toEqual([])
})
