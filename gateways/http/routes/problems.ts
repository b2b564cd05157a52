// What is wrong now, and what helps.

import type { FastifyInstance } from 'fastify'
import { seesVhost } from '../access.ts'
import type { Api } from '../api.ts'
import { listFor } from '../api.ts'
import { problemsOf } from '../problems/problems.ts'

export function addProblemRoutes(server: FastifyInstance, api: Api): void {
  const problems = problemsOf(api)
  server.addHook('onClose', async () => problems.close())
  server.addHook('onSend', async ({ method }, { statusCode }) => {
    if (method !== 'GET' && method !== 'HEAD' && statusCode < 300) problems.forget()
  })
  server.get('/api/problems', { config: { access: 'management' } }, async (request) => {
    const { topology } = api
    const found = await problems.find()
    return listFor(request, {
      items: found.filter(
        ({ object: { vhost } }) => vhost === undefined || seesVhost(topology, request.user, vhost),
      ),
      nameOf: ({ object }) => object.name,
      render: (problem) => ({ ...problem }),
    })
  })
}
