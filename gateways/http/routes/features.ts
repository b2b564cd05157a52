// Feature flags and deprecated features.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { Api } from '../api.ts'
import { answerDone, listFor, paramsOf } from '../api.ts'
import { badRequest } from '../api-error.ts'
import { deprecatedFeatures, featureFlags } from '../features.ts'

const management = { config: { access: 'management' } } as const

export function addFeatureRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/feature-flags', management, (request, reply) =>
    reply.send(
      listFor(request, {
        items: Object.entries(featureFlags),
        nameOf: ([name]) => name,
        render: ([name, desc]) => ({
          name,
          desc,
          doc_url: '',
          state: 'enabled',
          stability: 'required',
          require_level: 'hard',
          experiment_level: 'supported',
          callbacks: [],
          provided_by: 'warren',
        }),
      }),
    ),
  )

  const administrator = { config: { access: 'administrator' } } as const
  server.put('/api/feature-flags/:name/enable', administrator, (request, reply) => {
    if (!Object.hasOwn(featureFlags, paramsOf(request)['name'] as string)) {
      throw badRequest(`there is no feature flag '${paramsOf(request)['name']}'`)
    }
    return answerDone(reply)
  })

  const list = (request: FastifyRequest, items: typeof deprecatedFeatures): unknown =>
    listFor(request, {
      items,
      nameOf: ({ name }) => name,
      render: ({ description, name, phase, setting }) => ({
        name,
        desc: description,
        deprecation_phase: phase,
        doc_url: '',
        provided_by: 'warren',
        state: api.settings[setting] ? 'permitted' : 'denied',
      }),
    })

  server.get('/api/deprecated-features', management, (request, reply) =>
    reply.send(list(request, deprecatedFeatures)),
  )

  server.get('/api/deprecated-features/used', management, (request, reply) => {
    const used = deprecatedFeatures.filter(({ isUsed }) => isUsed?.(api.topology) === true)
    return reply.send(list(request, used))
  })
}
