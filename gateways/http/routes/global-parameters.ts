// Global parameters, which have a name and belong to no vhost.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { lastImportParameter } from '../../../shared/definitions/last-import.ts'
import { checkAccess, hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, listFor, paramsOf } from '../api.ts'
import { notFound } from '../api-error.ts'
import { requireFields } from '../body-fields.ts'
import { clusterNameParameter } from '../cluster-name.ts'
import { expectationOf } from '../conditions.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'

const policymaker = { config: { access: 'policymaker' } } as const

/** These name the vhosts and certificates of other tenants. */
const readByAdministrators = ['mqtt_default_vhosts', 'mqtt_port_to_vhost_mapping']

/** These affect all vhosts, in Warren or in a RabbitMQ that imports its definitions. */
const writtenByAdministrators = [
  ...readByAdministrators,
  clusterNameParameter,
  lastImportParameter,
  'cluster_tags',
  'imported_definition_hash_value',
  'internal_cluster_id',
]

export function addGlobalParameterRoutes(server: FastifyInstance, api: Api): void {
  const find = (name: string): Json | undefined => {
    const value = api.topology.globalParameters.get(name)
    return value === undefined ? undefined : { name, value }
  }

  server.get('/api/global-parameters', policymaker, (request, reply) => {
    const seesAll = hasAccess(request.user, 'administrator')
    const shown = [...api.topology.globalParameters].filter(
      ([name]) => seesAll || !readByAdministrators.includes(name),
    )
    return reply.send(
      listFor(request, {
        items: inOrderOf(shown, ([name]) => name),
        nameOf: ([name]) => name,
        render: ([name, value]) => ({ name, value }),
      }),
    )
  })

  server.get('/api/global-parameters/:name', policymaker, (request, reply) => {
    const parameter = find(permittedName(request, readByAdministrators))
    if (parameter === undefined) throw notFound()
    return reply.send(objectFor(request, parameter))
  })

  server.put('/api/global-parameters/:name', policymaker, async (request, reply) => {
    const name = permittedName(request, writtenByAdministrators)
    const isNew = find(name) === undefined
    const { value } = requireFields(bodyOf(request), ['value'])
    await api.command({ op: 'setGlobalParameter', name, value, ...expectationOf(request) })
    return answerPut(reply, isNew)
  })

  server.delete('/api/global-parameters/:name', policymaker, async (request, reply) => {
    const name = permittedName(request, writtenByAdministrators)
    if (find(name) === undefined) throw notFound()
    await api.command({ op: 'clearGlobalParameter', name })
    return answerDone(reply)
  })
}

/** The name in the path. Throws a 401 if it is reserved, unless the user is an administrator. */
function permittedName(request: FastifyRequest, reserved: readonly string[]): string {
  const name = paramsOf(request)['name'] as string
  if (reserved.includes(name)) checkAccess(request.user, 'administrator')
  return name
}
