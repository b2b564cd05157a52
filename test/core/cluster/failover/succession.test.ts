import { expect, test } from 'vitest'
import { areClientIdsInDoubt, LostLinks } from '../../../../core/cluster/failover/succession.ts'
import type { Rig } from './journal-rig.ts'
import { firstLeader, itemsOf, rig } from './journal-rig.ts'

/** Each call of the result starts the next leader on the same file. */
function leaders(stored = ''): () => LostLinks {
  let [epoch, text] = [1, stored]
  const overwrite = (start: string): void => {
    text = start + text.slice(start.length)
  }
  return () =>
    new LostLinks(
      { previous: epoch, epoch: ++epoch, stoppedCleanly: false },
      { read: () => text, overwrite },
    )
}

test('only the gateway that the last leader has lost, and not got back, doubts its client ids', () => {
  const start = leaders()
  const first = start()
  first.add('back')
  const links = ['steady', 'back', 'lost'].map((name) => ({
    name,
    last: first.successionFor(name),
  }))
  first.add('lost')
  const doubting = (leader: LostLinks) =>
    links.filter(({ name, last }) => areClientIdsInDoubt(last, leader.successionFor(name)))
  // The same leader knows by itself which ids it has given.
  expect(doubting(first)).toEqual([])
  expect(doubting(start())).toMatchObject([{ name: 'lost' }])
})

test('the counts of an earlier leader are ignored, also behind a shorter line', () => {
  const start = leaders()
  start().add('a long name')
  start().add('b')
  const [third, fourth] = [start(), start()]
  const counts = [
    third.successionFor('a long name'),
    third.successionFor('b'),
    fourth.successionFor('b'),
  ]
  expect(counts.map(({ lostLinks }) => lostLinks.previous)).toEqual([0, 1, 0])
})

test('a damaged file puts all client ids in doubt', () => {
  expect(areClientIdsInDoubt(firstLeader, leaders('{"ep\0\0')().successionFor('a'))).toBe(true)
})

const absences: Record<string, (rig: Rig) => unknown> = {
  'has missed a whole leader': ({ succession }) => succession.epoch++,
  'was lost by the last leader': ({ succession }) =>
    Object.assign(succession, { lostLinks: { own: 0, previous: 1 } }),
  'got no answer from the last leader': ({ succession, journal }) => {
    const previous = succession.epoch++
    journal.attach(String, { ...succession, previous })
  },
}

test.each(Object.entries(absences))(
  'a node that %s closes its MQTT connections, and no others',
  (_, beAbsent) => {
    const [device, other] = [rig({ clientId: 'device' }), rig()]
    device.call({ op: 'takeClientId', connection: 1, name: 'device' }, { taken: true })
    const told = [device, other].map((each) => {
      beAbsent(each)
      each.takeOver({ taken: true })
      return itemsOf(each.journal.toGateway)
    })
    expect(told).toMatchObject([[{ said: { event: 'connectionClosed' } }], []])
  },
)
