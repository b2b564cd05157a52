// The node and its cluster: names, configuration, and what operators do with a node as a whole.

import type { FastifyInstance } from 'fastify'
import { effectiveText } from '../../../shared/config/effective-text.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, bodyOf, paramsOf } from '../api.ts'
import { notFound } from '../api-error.ts'
import { AskedActions } from '../asked-actions.ts'
import { requireTexts } from '../body-fields.ts'
import { isNode } from '../cluster.ts'
import { clusterNameOf, clusterNameParameter } from '../cluster-name.ts'
import { hashNewPassword } from '../new-password.ts'

const management = { config: { access: 'management' } } as const
const administrator = { config: { access: 'administrator' } } as const

export function addNodeRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/cluster-name', management, (_request, reply) =>
    reply.send({ name: clusterNameOf(api) }),
  )

  server.put('/api/cluster-name', administrator, async (request, reply) => {
    const { name } = requireTexts(bodyOf(request), ['name'])
    await api.command({ op: 'setGlobalParameter', name: clusterNameParameter, value: name })
    return answerDone(reply)
  })

  server.get('/api/config/effective', administrator, (_request, reply) =>
    reply.type('text/plain; charset=utf-8').send(effectiveText(api.settings)),
  )

  const hash = async (fields: Query): Promise<unknown> => {
    const { password } = requireTexts(fields, ['password'])
    return { ok: (await hashNewPassword(api, password)).passwordHash }
  }
  server.post('/api/auth/hash_password', administrator, (request) => hash(bodyOf(request)))
  server.get('/api/auth/hash_password/:password', administrator, (request) =>
    hash(paramsOf(request)),
  )

  // The management page is one piece: there is nothing that extends it.
  server.get('/api/extensions', management, (_request, reply) => reply.send([]))

  for (const path of ['/api/reset', '/api/reset/:node']) {
    server.delete(path, administrator, (request, reply) => {
      const { node } = paramsOf(request)
      if (node !== undefined && !isNode(api.host, node)) throw notFound()
      api.statistics.reset()
      return answerDone(reply)
    })
  }

  const asked = new AskedActions(api.host)
  for (const [method, path, action] of [
    ['put', 'drain', 'drain'],
    ['delete', 'drain', 'revive'],
    ['put', 'leadership', 'lead'],
    ['put', 'membership', 'join'],
    ['delete', 'membership', 'leave'],
  ] as const) {
    server[method](`/api/nodes/:node/${path}`, administrator, async (request, reply) => {
      await asked.carryOut(action, paramsOf(request)['node'] as string)
      return answerDone(reply)
    })
  }

  server.post('/api/rebalance/queues', administrator, async (_request, reply) => {
    if (api.host.members.length > 0) await asked.carryOut('spread', '')
    return answerDone(reply)
  })
}
