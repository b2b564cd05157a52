// The migration from another broker. Its code is loaded when somebody first asks for it.

import type { FastifyInstance } from 'fastify'
import { outboxName } from '../../../shared/links/migration.ts'
import type { Api } from '../api.ts'
import { bodyOf, paramsOf, queryOf } from '../api.ts'
import { ApiError } from '../api-error.ts'
import { booleanOf } from '../body-fields.ts'
import type { Migrations } from '../migration/migrations.ts'

const administrator = { config: { access: 'administrator' } } as const

export function addMigrationRoutes(server: FastifyInstance, api: Api): void {
  let loaded: Promise<Migrations> | undefined
  const migrations = (): Promise<Migrations> => {
    loaded ??= import('../migration/migrations.ts').then(({ Migrations }) => new Migrations(api))
    return loaded
  }
  server.get('/api/migration', administrator, async (request) =>
    (await migrations()).status(booleanOf(queryOf(request)['clients'], true, 'clients')),
  )
  for (const step of ['plan', 'start'] as const) {
    server.post(`/api/migration/${step}`, administrator, async (request) =>
      (await migrations())[step](bodyOf(request)),
    )
  }
  for (const step of ['finish', 'undo', 'abandon'] as const) {
    server.post(`/api/migration/${step}`, administrator, async (request) => {
      const isForced = booleanOf(bodyOf(request)['force'], false, 'force')
      return (await migrations()).take({ step, isForced })
    })
  }
  explainOutbox(server)
}

/** No permission covers the outbox. A plain refusal would send an administrator looking for one. */
function explainOutbox(server: FastifyInstance): void {
  const reason = `queue '${outboxName}' holds what clients publish during a migration, which alone may touch it, and removes it at its end`
  server.addHook('preHandler', (request, _, done) => {
    const { destination, queue = destination } = paramsOf(request)
    const isRefused = queue === outboxName && !['GET', 'HEAD'].includes(request.method)
    done(isRefused ? new ApiError(409, 'conflict', reason) : undefined)
  })
}
