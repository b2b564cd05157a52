// What the API says of the groups of a cluster, whose members stay in one state here.

import Fastify from 'fastify'
import { describe, expect, test } from 'vitest'
import { loadConfig } from '../../../core/node/config/load.ts'
import type { Api } from '../../../gateways/http/api.ts'
import { holdersOf, placeOf } from '../../../gateways/http/groups.ts'
import {
  findAmbitiousQueues,
  findCrowdedZones,
  findLeaderlessGroups,
  findShortGroups,
} from '../../../gateways/http/problems/cluster-groups.ts'
import type { Watch } from '../../../gateways/http/problems/watch.ts'
import { clusterMetrics } from '../../../gateways/http/prometheus/member-metrics.ts'
import { addHealthRoutes } from '../../../gateways/http/routes/health.ts'
import { addReplicaRoutes } from '../../../gateways/http/routes/replicas.ts'
import type { ClusterMember } from '../../../shared/cluster.ts'
import type { QueueRecord } from '../../../shared/topology/records.ts'
import { newNode, queueDeclare, table } from '../../core/model/topology/fixture.ts'
import { down, memberName, ringOf } from '../../support/members.ts'

/** It has the quorum queue `orders` in group 1. */
function apiOf(members: readonly ClusterMember[], args: Record<string, number> = {}): Api {
  const node = newNode()
  node.must(queueDeclare('orders', { arguments: table({ 'x-queue-type': 'quorum', ...args }) }))
  const { topology } = node
  for (const queue of topology.queuesById.values()) Object.assign(queue, { shard: 1 })
  const set = [
    'cluster.nodes=a@one,b@two,c@three',
    'cluster.node=a@one',
    `cluster.secret=${'s'.repeat(32)}`,
  ]
  const { config } = loadConfig({ env: {}, set })
  const settings = { ...config, 'cluster.leaders': members.length }
  return {
    host: { members, settings },
    settings,
    topology,
    catalog: { derive: (_: object, make: () => unknown) => make() },
    openVhostOf: () => topology.vhosts.get('/'),
  } as unknown as Api
}

function serverOf(members: readonly ClusterMember[], asked = 0, tags = ['monitoring']) {
  const server = Fastify()
  server.decorateRequest('user', { getter: () => ({ name: 'ann', tags }) })
  server.addHook('onRequest', async ({ raw }) => {
    Object.assign(raw.socket, { clusterNode: memberName(asked) })
  })
  addHealthRoutes(server, apiOf(members))
  addReplicaRoutes(server, apiOf(members))
  return server
}

const orders = { shard: 1, type: 'quorum' } satisfies Partial<QueueRecord>
/** Nodes 1 and 2 are down, so group 1 has lost its majority. Group 0 is as if it had another holder. */
const withoutGroup1 = {
  1: down,
  2: down,
  3: { groups: [2, 3], inSync: [2, 3], problem: 'no leader' },
}

describe('a queue', () => {
  test('has the holders of its group as members, and no others', () => {
    const { host } = apiOf(ringOf(6, { 1: down, 2: { groups: [1, 2] } }))
    expect(placeOf(host, orders)).toEqual({
      node: memberName(2),
      leader: memberName(2),
      shard_group: 1,
      members: [1, 2, 3].map(memberName),
      online: [2, 3].map(memberName),
    })
  })

  test('has no leader while its group has none, and is on one of its holders', () => {
    const { host } = apiOf(ringOf(6, withoutGroup1))
    expect(placeOf(host, orders)).toMatchObject({ node: memberName(1), leader: null })
  })

  test('knows which of its holders is only getting its replica', () => {
    const resizing = { move: { group: 1, to: memberName(5) }, text: '', movesLeft: 1 }
    const { host } = apiOf(ringOf(6, { 0: { resizing }, 5: { replicas: [1, 3, 4, 5] } }))
    expect(holdersOf(host, orders).filter(({ isNew }) => isNew)).toMatchObject([
      { name: memberName(5), isInSync: false },
    ])
  })
})

describe('the check node-is-quorum-critical', () => {
  const url = '/api/health/checks/node-is-quorum-critical'

  test('fails only on the nodes that share a group with one that is down', async () => {
    const members = ringOf(7, { 3: down })
    const answers = await Promise.all(
      [0, 1, 2, 4, 5, 6].map((asked) => serverOf(members, asked).inject(url)),
    )
    expect(answers.map((answer) => answer.json().shard_groups)).toEqual([
      undefined,
      [1],
      [1, 2],
      [2, 3],
      [3],
      undefined,
    ])
    expect(answers[1]?.json()).toMatchObject({
      reason: expect.stringContaining('shard group 1 would have no majority'),
      queues: [{ name: 'orders', virtual_host: '/' }],
    })
    expect(answers[3]?.json().queues).toEqual([])
  })

  test('names no queues of a vhost that the user does not see', async () => {
    const answer = await serverOf(ringOf(7, { 3: down }), 1, ['management']).inject(url)
    expect(answer.json()).toMatchObject({ status: 'failed', queues: [] })
  })

  test('fails on a node whose groups are whole, if the cluster needs it for its majority', async () => {
    const holdsNothing = { ...down, replicas: [] }
    const members = ringOf(5, { 0: { replicas: [] }, 3: holdsNothing, 4: holdsNothing })
    expect((await serverOf(members).inject(url)).json().reason).toContain(
      'the cluster would have no majority',
    )
  })

  test("does not take the trouble of another's group for that of the cluster", async () => {
    const stopped = { problem: 'shard group 1 has no leader', inSync: [3] }
    const members = ringOf(5, { 0: { replicas: [] }, 1: stopped, 2: stopped, 3: stopped })
    expect((await serverOf(members).inject(url)).statusCode).toBe(200)
  })
})

test.each([
  ['%2F/orders/replicas/add', { node: memberName(3) }, 204, ''],
  ['%2F/orders/replicas/add', { node: memberName(4) }, 400, 'does not hold shard group 1,'],
  ['%2F/orders/replicas/add', { node: memberName(2) }, 400, 'not in sync in shard group 1'],
  [
    `replicas/on/${memberName(3)}/grow`,
    { strategy: 'all' },
    400,
    'does not hold shard groups 0, 4,',
  ],
  [`replicas/on/${memberName(3)}/grow`, { strategy: 'even' }, 204, ''],
])('%s with %j answers %i', async (path, payload, status, text) => {
  const server = serverOf(ringOf(5, { 2: { inSync: [0, 2] } }))
  const answer = await server.inject({ method: 'POST', url: `/api/queues/quorum/${path}`, payload })
  expect([answer.statusCode === 204, answer.body]).toEqual([
    status === 204,
    expect.stringContaining(text),
  ])
})

describe('the problems of groups', () => {
  const kinds = [findLeaderlessGroups, findShortGroups, findCrowdedZones, findAmbitiousQueues]
  const problemsOf = (members: readonly ClusterMember[], args?: Record<string, number>) =>
    kinds.flatMap((find) => find({ api: apiOf(members, args), now: 0 } as Watch))
  const textsOf = (members: readonly ClusterMember[]) => problemsOf(members).map(({ text }) => text)

  test.each([[[]], [['a']], [['a', 'b', 'c']]])(
    'are none in a sound cluster with the zones %j',
    (zones) => {
      expect(textsOf(ringOf(6, {}, zones))).toEqual([])
    },
  )

  test('and the metrics tell of groups without a leader, or with too few replicas', () => {
    const members = ringOf(6, withoutGroup1)
    expect(textsOf(members)).toEqual([
      expect.stringMatching(
        /^Shard group 1 has no leader.*mq1 \(down\), warren@mq2 \(down\), warren@mq3\.$/,
      ),
      'Only 1 of 3 replicas are in sync in shard group 0.',
      'Only 2 of 3 replicas are in sync in shard groups 2, 5.',
    ])
    expect(clusterMetrics.map(({ read }) => read(members))).toEqual([1, 4, 0])
  })

  test('name the zones that a group cannot do without', () => {
    expect(textsOf(ringOf(4, {}, ['a', 'b']))).toEqual([
      expect.stringMatching(/zone 'a'.*shard groups 0, 2\.$/),
      expect.stringMatching(/zone 'b'.*shard groups 1, 3\.$/),
    ])
  })

  test.each(['x-quorum-initial-group-size', 'x-quorum-target-group-size'])(
    'name cluster.replicas if %s asks for more than a queue has, and there are more nodes',
    (name) => {
      expect(problemsOf(ringOf(5), { [name]: 5 })).toMatchObject([
        {
          code: 'queue_replicas_fewer',
          text: "Queue 'orders' asks for 5 replicas, but has the 3 of its shard group.",
          remedy: { text: expect.stringContaining('cluster.replicas = 5') },
        },
      ])
      expect(problemsOf(ringOf(5), { [name]: 3 })).toEqual([])
      expect(problemsOf(ringOf(3), { [name]: 5 })).toEqual([])
    },
  )
})
