// The description of this API: for programs as an OpenAPI document, and as a page to read.

import type { FastifyInstance } from 'fastify'
import { warrenVersion } from '../../../shared/version.ts'
import type { Api } from '../api.ts'
import type { OpenApiDocument } from '../openapi/document.ts'
import type { Route } from '../openapi/routes.ts'
import { withFrameAncestors } from '../page-files.ts'

/** `routes` are those that are described. The code for it is loaded when somebody asks. */
export function addReferenceRoutes(
  server: FastifyInstance,
  api: Api,
  routes: readonly Route[],
): void {
  const prefix = api.settings['management.path_prefix']

  const readDocument = async (): Promise<OpenApiDocument> => {
    const { openApiDocument } = await import('../openapi/document.ts')
    return openApiDocument(routes, warrenVersion, prefix)
  }

  server.get('/api/openapi.json', async (_request, reply) => reply.send(await readDocument()))

  server.get('/api/index.html', async (_request, reply) => {
    const { contentSecurityPolicy, pageOf } = await import('../openapi/page.ts')
    return reply
      .type('text/html; charset=utf-8')
      .header('content-security-policy', withFrameAncestors(contentSecurityPolicy, reply))
      .send(pageOf(await readDocument()))
  })

  server.get('/api', (_request, reply) => reply.redirect(`${prefix}/api/index.html`, 301))
}
