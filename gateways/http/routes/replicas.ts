// RabbitMQ's endpoints that add and remove replicas of quorum queues. Every node has a replica of every
// queue here, so scripts that grow queues onto a new node have nothing left to do.

import type { FastifyInstance } from 'fastify'
import type { Api } from '../api.ts'
import { answerDone, bodyOf, paramsOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { requireTexts } from '../body-fields.ts'
import { isNode } from '../cluster.ts'
import { knownQueue } from './queues.ts'

const administrator = { config: { access: 'administrator' } } as const

export function addReplicaRoutes(server: FastifyInstance, api: Api): void {
  const checkMember = (node = ''): void => {
    if (!isNode(api.host, node)) throw badRequest(`the cluster has no node '${node}'`)
  }

  server.post('/api/queues/quorum/:vhost/:queue/replicas/add', administrator, (request, reply) => {
    knownQueue(api, request)
    checkMember(requireTexts(bodyOf(request), ['node']).node)
    return answerDone(reply)
  })

  server.post('/api/queues/quorum/replicas/on/:node/grow', administrator, (request, reply) => {
    checkMember(paramsOf(request)['node'])
    return answerDone(reply)
  })

  for (const path of [':vhost/:queue/replicas/delete', 'replicas/on/:node/shrink']) {
    server.delete(`/api/queues/quorum/${path}`, administrator, () => {
      throw badRequest(
        'every node has a replica of every queue: `warren cluster leave` removes a node with its replicas',
      )
    })
  }
}
