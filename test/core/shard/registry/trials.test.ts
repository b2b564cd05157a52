// Commands that are tried on a copy of the topology.

import { expect, test } from 'vitest'
import { deleteIfThere } from '../../../../core/model/topology/operator-declarations.ts'
import { Trials } from '../../../../core/shard/registry/trials.ts'
import { pack } from '../../../../shared/bus/control.ts'
import { newNode } from '../../model/topology/fixture.ts'

const flags = { durable: true, autoDelete: false, arguments: [] }
const declare = (queue: string) =>
  ({ op: 'queueDeclare', queue, passive: false, exclusive: false, ...flags }) as const

test('a trial takes many turns, copes with what clients do in between, and changes nothing', () => {
  const node = newNode({ queueCountMax: 1500 })
  for (let i = 0; i < 1000; i++) node.must(declare(`old${i}`))
  const items = Array.from({ length: 501 }, (_, i) => {
    return { queue: { vhost: '/', name: `new${i}`, ...flags } }
  })
  const trials = new Trials(node.registry, node.topology)
  let found: unknown
  trials.add([pack({ op: 'declareMissing', items })], (findings) => {
    found = findings
  })
  let turns = 0
  for (; trials.turn(); turns++) {
    node.must({ op: 'queueDelete', queue: 'old0', ifUnused: false, ifEmpty: false })
    node.must(declare('old0'))
  }
  expect(turns).toBeGreaterThan(15)
  expect(found).toMatchObject([{ index: 500, text: expect.stringContaining('(1500) is reached') }])
  expect(node.vhost.queues.size).toBe(1000)
})

test('a queue that was declared again while an import ran is not deleted by it', () => {
  const node = newNode()
  node.must(declare('q'))
  const planned = { queue: { id: node.topology.lastId, vhost: '/', name: 'q', ...flags } }
  expect(deleteIfThere(node.topology, planned)?.op).toMatchObject({ op: 'queueDelete' })
  node.must({ op: 'queueDelete', queue: 'q', ifUnused: false, ifEmpty: false })
  node.must(declare('q'))
  expect(deleteIfThere(node.topology, planned)).toBeUndefined()
})
