// Which shard a new queue gets when the node of its client leads some of them.

import { expect, test } from 'vitest'
import type { RegistrySettings } from '../../../../core/model/topology/decision.ts'
import type { QueueDeclare } from '../../../../core/model/topology/registry-op.ts'
import { placeQueue } from '../../../../shared/placement.ts'
import { guest, newNode, queueDeclare, queueNamed, table } from './fixture.ts'

interface Case {
  readonly args?: Record<string, string>
  readonly fields?: Partial<QueueDeclare>
  readonly policy?: Record<string, string>
  readonly setting?: RegistrySettings['queueLeaderLocator']
  readonly clientId?: string
}

const byName = placeQueue('/', 'q', 3)
const local = (byName + 1) % 3
const quorum = { 'x-queue-type': 'quorum' }
const [toClient, spread] = ['client-local', 'balanced'] as const

const cases: readonly [string, number, Case][] = [
  ['a classic queue', local, {}],
  ['a quorum queue', byName, { args: quorum }],
  ['a queue of a node that leads nothing', byName, { fields: { localShards: [] } }],
  ['a queue whose name gives a local shard', byName, { fields: { localShards: [local, byName] } }],
  ['a quorum queue with the setting', local, { args: quorum, setting: toClient }],
  ['a classic queue with the setting', byName, { setting: spread }],
  ['an exclusive queue', local, { fields: { exclusive: true }, setting: spread }],
  [
    'an argument before the setting',
    local,
    { args: { ...quorum, 'x-queue-leader-locator': toClient }, setting: spread },
  ],
  ['the older argument', byName, { args: { 'x-queue-master-locator': 'min-masters' } }],
  [
    'a policy before an argument',
    byName,
    {
      args: { ...quorum, 'x-queue-leader-locator': toClient },
      policy: { 'queue-leader-locator': spread },
    },
  ],
  ['a stream', byName, { args: { 'x-queue-type': 'stream', 'x-queue-leader-locator': toClient } }],
  ['a durable MQTT session', byName, { clientId: 'device', setting: toClient }],
  ['a clean MQTT session', local, { clientId: 'device', fields: { exclusive: true } }],
]

test.each(cases)('%s is on shard %i', (_, shard, { args = {}, fields, ...given }) => {
  const node = newNode({ queueLeaderLocator: given.setting ?? 'auto' })
  if (given.policy !== undefined)
    node.must({ op: 'setPolicy', vhost: '/', name: 'p', pattern: 'q', definition: given.policy })
  const op = queueDeclare('q', { localShards: [local], arguments: table(args), ...fields })
  node.must(op, { ...guest, clientId: given.clientId })
  expect(queueNamed(node, 'q').shard).toBe(shard)
})

test('the queues of a node are spread over its shards', () => {
  const node = newNode({ shards: 6 })
  for (let i = 0; i < 30; i++) node.must(queueDeclare(`q${i}`, { localShards: [1, 4] }))
  expect(new Set([...node.vhost.queues.values()].map(({ shard }) => shard))).toEqual(
    new Set([1, 4]),
  )
})
