// Global parameters, which have a name and belong to no vhost.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { lastImportParameter } from '../../../shared/definitions/last-import.ts'
import { migrationParameter } from '../../../shared/links/migration.ts'
import { replacedParameter } from '../../../shared/standby.ts'
import { clusterIdParameter } from '../../../shared/topology/cluster-id.ts'
import { checkAccess, hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, listFor, paramsOf } from '../api.ts'
import { badRequest, notFound } from '../api-error.ts'
import { requireFields } from '../body-fields.ts'
import { clusterNameParameter, clusterTagsOf, clusterTagsParameter } from '../cluster-name.ts'
import { expectationOf } from '../conditions.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'

const policymaker = { config: { access: 'policymaker' } } as const

/** These name the vhosts and certificates of other tenants. */
const readByAdministrators = [
  'mqtt_default_vhosts',
  'mqtt_port_to_vhost_mapping',
  replacedParameter,
]

/** These affect all vhosts, in Warren or in a RabbitMQ that imports its definitions. */
const writtenByAdministrators = [
  ...readByAdministrators,
  clusterNameParameter,
  lastImportParameter,
  clusterTagsParameter,
  'imported_definition_hash_value',
  clusterIdParameter,
]

export function addGlobalParameterRoutes(server: FastifyInstance, api: Api): void {
  // RabbitMQ shows the tags of the configuration as a parameter.
  const all = (): Map<string, unknown> => {
    const shown = [...api.topology.globalParameters].filter(([name]) => name !== migrationParameter)
    return new Map([[clusterTagsParameter, clusterTagsOf(api)], ...shown])
  }

  server.get('/api/global-parameters', policymaker, (request, reply) => {
    const seesAll = hasAccess(request.user, 'administrator')
    const shown = [...all()].filter(([name]) => seesAll || !readByAdministrators.includes(name))
    return reply.send(
      listFor(request, {
        items: inOrderOf(shown, ([name]) => name),
        nameOf: ([name]) => name,
        render: ([name, value]) => ({ name, value }),
      }),
    )
  })

  server.get('/api/global-parameters/:name', policymaker, (request, reply) => {
    const name = permittedName(request, readByAdministrators)
    const value = all().get(name)
    if (value === undefined) throw notFound()
    return reply.send(objectFor(request, { name, value }))
  })

  server.put('/api/global-parameters/:name', policymaker, async (request, reply) => {
    const name = permittedName(request, writtenByAdministrators)
    if (name === replacedParameter) throw badRequest(`the name ${name} is reserved`)
    const isNew = !all().has(name)
    const { value } = requireFields(bodyOf(request), ['value'])
    await api.command({ op: 'setGlobalParameter', name, value, ...expectationOf(request) })
    return answerPut(reply, isNew)
  })

  server.delete('/api/global-parameters/:name', policymaker, async (request, reply) => {
    const name = permittedName(request, writtenByAdministrators)
    if (!all().has(name)) throw notFound()
    if (name === clusterIdParameter) throw badRequest(`${name} cannot be deleted`)
    if (api.topology.globalParameters.has(name))
      await api.command({ op: 'clearGlobalParameter', name })
    return answerDone(reply)
  })
}

/** The name in the path. Throws a 401 if it is reserved, unless the user is an administrator. */
function permittedName(request: FastifyRequest, reserved: readonly string[]): string {
  const name = paramsOf(request)['name'] as string
  if (name === migrationParameter) throw badRequest(`the name ${name} is reserved`)
  if (reserved.includes(name)) checkAccess(request.user, 'administrator')
  return name
}
