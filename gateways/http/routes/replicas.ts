// RabbitMQ's endpoints that add and remove replicas of quorum queues. A queue has the replicas of its group here, and
// the cluster places those. So these change nothing, and succeed only if what they ask for is so already.

import type { FastifyInstance } from 'fastify'
import type { Api } from '../api.ts'
import { answerDone, bodyOf, paramsOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { requireTexts } from '../body-fields.ts'
import { isNode, memberNamed } from '../cluster.ts'
import { groupNames, groupOf, groupsOf } from '../groups.ts'
import { knownQueue } from './queues.ts'

const administrator = { config: { access: 'administrator' } } as const
const placement =
  'a queue has the replicas of its shard group, which the cluster places itself: `warren cluster join` and `leave` move them, and cluster.replicas says how many there are'

export function addReplicaRoutes(server: FastifyInstance, api: Api): void {
  const requireReplicas = (node: string, groups: readonly number[]): void => {
    if (!isNode(api.host, node)) throw badRequest(`the cluster has no node '${node}'`)
    const member = memberNamed(api.host, node)
    if (member === undefined) return
    const lacking = groups.filter((group) => !member.replicas.includes(group))
    if (lacking.length > 0)
      throw badRequest(`node ${node} does not hold ${groupNames(lacking)}, and ${placement}`)
    const late = groups.filter((group) => !member.inSync?.includes(group))
    if (late.length > 0) throw badRequest(`node ${node} is not in sync in ${groupNames(late)}`)
  }

  server.post('/api/queues/quorum/:vhost/:queue/replicas/add', administrator, (request, reply) => {
    const group = groupOf(api.host, knownQueue(api, request))
    requireReplicas(requireTexts(bodyOf(request), ['node']).node, [group])
    return answerDone(reply)
  })

  server.post('/api/queues/quorum/replicas/on/:node/grow', administrator, (request, reply) => {
    // The strategy `even` is only about queues with an even number of replicas.
    const isForAll = bodyOf(request)['strategy'] !== 'even'
    const groups = groupsOf(api.host.members)
      .filter(({ holders }) => isForAll || holders.length % 2 === 0)
      .map(({ group }) => group)
    requireReplicas(paramsOf(request)['node'] as string, groups)
    return answerDone(reply)
  })

  for (const path of [':vhost/:queue/replicas/delete', 'replicas/on/:node/shrink']) {
    server.delete(`/api/queues/quorum/${path}`, administrator, () => {
      throw badRequest(placement)
    })
  }
}
