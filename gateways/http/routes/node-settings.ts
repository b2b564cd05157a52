// Changes the settings of one running node. In a cluster, the leader passes the request on to that node.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { NodeAnswer, NodeRequest } from '../../../shared/node-control.ts'
import { settableKeys } from '../../../shared/node-control.ts'
import type { Api } from '../api.ts'
import { answerDone, bodyOf, paramsOf } from '../api.ts'
import { badRequest, notFound, unavailable } from '../api-error.ts'
import { requireFields } from '../body-fields.ts'
import { isNode } from '../cluster.ts'

const administrator = { config: { access: 'administrator' } } as const

export function addNodeSettingRoutes(server: FastifyInstance, { host }: Api): void {
  const ask = async (request: FastifyRequest, asked: NodeRequest): Promise<NodeAnswer> => {
    const node = paramsOf(request)['node'] as string
    if (!isNode(host, node)) throw notFound()
    if (host.node.isInMemory) throw badRequest('A broker for tests keeps its settings')
    const answer = await host.askNode(node, asked)
    if (answer.failure !== undefined) throw unavailable(answer.failure)
    if (answer.refusal !== undefined) throw badRequest(`Nothing was changed: ${answer.refusal}`)
    return answer
  }

  server.put('/api/nodes/:node/settings/:key', administrator, async (request, reply) => {
    const key = settableKeys.find((each) => each === paramsOf(request)['key'])
    if (key === undefined) throw badRequest(`Only these can be set: ${settableKeys.join(', ')}`)
    const { value } = requireFields(bodyOf(request), ['value'])
    if (typeof value !== 'string' && typeof value !== 'number')
      throw badRequest('value has to be a text or a number')
    await ask(request, { op: 'set', key, value: String(value) })
    return answerDone(reply)
  })

  server.post('/api/nodes/:node/reload', administrator, async (request, reply) =>
    reply.send((await ask(request, { op: 'reload' })).reload),
  )

  server.post('/api/nodes/:node/reopen-logs', administrator, async (request, reply) => {
    await ask(request, { op: 'reopenLogs' })
    return answerDone(reply)
  })
}
