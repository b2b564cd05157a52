// Who is the single active consumer when the members of a group come again to a new leader of a cluster.

import { expect, test } from 'vitest'
import type { GroupMember } from '../../../../core/model/stream/active-group.ts'
import { ActiveGroup } from '../../../../core/model/stream/active-group.ts'

const member = (): GroupMember => ({ activate: () => {}, deactivate: (done) => done() })

test('the partitions of a super stream are spread as before, in whatever order the members come', () => {
  const [older, younger] = [member(), member()]
  const [first, second] = [new ActiveGroup(0), new ActiveGroup(1)]
  first.add(older, 100)
  first.add(younger, 200)
  second.add(younger, 200)
  second.add(older, 100)
  expect(first.active).toBe(older)
  expect(second.active).toBe(younger)
})

test('the active one stays active, and the oldest of the others follows it', () => {
  const [active, fresh, older] = [member(), member(), member()]
  const group = new ActiveGroup(-1)
  group.add(active, 200)
  group.add(fresh)
  group.add(older, 100)
  expect(group.active).toBe(active)
  group.remove(active)
  expect(group.active).toBe(older)
})
