// The certificates of the node's listeners.

import type { FastifyInstance } from 'fastify'
import { usesTls } from '../../../shared/config/services.ts'
import type { Api } from '../api.ts'
import { answerDone } from '../api.ts'
import { badRequest } from '../api-error.ts'

export function addTlsRoutes(server: FastifyInstance, api: Api): void {
  server.post('/api/tls/reload', { config: { access: 'administrator' } }, (_request, reply) => {
    if (!usesTls(api.settings)) throw badRequest('No listener uses TLS')
    try {
      api.host.reloadTls()
    } catch (error) {
      throw badRequest(`The old certificates stay in use: ${(error as Error).message}`)
    }
    return answerDone(reply)
  })
}
