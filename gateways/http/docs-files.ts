// Serves the documentation at /docs. It needs no login, because it tells nothing about this node.

import type { FastifyInstance } from 'fastify'
import { redirectToFolder, StaticSite } from './static-site.ts'

const docs = new StaticSite(new URL('./docs.json.br', import.meta.url))

/** The site runs nothing but its own script, which fetches the text that it searches. */
const contentPolicy =
  "default-src 'none'; script-src 'self'; connect-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'"

export function addDocsRoutes(server: FastifyInstance): void {
  server.get('/docs', async (request, reply) => {
    reply.header('content-security-policy', contentPolicy)
    return redirectToFolder(request, reply) ?? docs.send(request, reply, 'index.html')
  })

  server.get<{ Params: { '*': string } }>('/docs/*', async (request, reply) => {
    reply.header('content-security-policy', contentPolicy)
    return docs.send(request, reply, request.params['*'])
  })
}
