// Policies and operator policies.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { ApplyTo } from '../../../shared/bus/commands.ts'
import { isJsonObject } from '../../../shared/message/json-table.ts'
import type { Policy } from '../../../shared/topology/policies.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import type { Access } from '../access.ts'
import { checkAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, paramsOf, wholeListFor } from '../api.ts'
import { ApiError, badRequest, notFound } from '../api-error.ts'
import { requireFields } from '../body-fields.ts'
import { expectationOf } from '../conditions.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'
import { checkNewPolicy, checkOldPolicy } from '../policy-access.ts'

interface PolicyKind {
  readonly path: string
  readonly operator: boolean
  /** What tag is needed for one of them. Everybody may see the list. */
  readonly access: Access
  /** Throws where the settings do not allow changes. */
  readonly checkAllowed: () => void
}

export function addPolicyRoutes(server: FastifyInstance, api: Api): void {
  addRoutesFor(server, api, {
    path: '/api/policies',
    operator: false,
    access: 'policymaker',
    checkAllowed: () => undefined,
  })
  addRoutesFor(server, api, {
    path: '/api/operator-policies',
    operator: true,
    access: 'administrator',
    checkAllowed: () => checkOperatorPolicies(api),
  })
}

function addRoutesFor(server: FastifyInstance, api: Api, kind: PolicyKind): void {
  const { operator, path } = kind
  const policiesOf = (vhost: VhostRecord): VhostRecord['policies'] =>
    operator ? vhost.operatorPolicies : vhost.policies
  const vhostOf = (request: FastifyRequest): VhostRecord => {
    kind.checkAllowed()
    checkAccess(request.user, kind.access)
    return api.openVhostOf(request)
  }
  const nameOf = (request: FastifyRequest): string => paramsOf(request)['name'] as string
  const management = { config: { access: 'management' } } as const

  const list = async (request: FastifyRequest): Promise<unknown> => {
    const policies = api.openVhostsOf(request).flatMap((vhost) =>
      policiesOf(vhost)
        .list()
        .map((policy) => renderPolicy(vhost, policy)),
    )
    const byName = inOrderOf(
      policies,
      ({ vhost }) => vhost,
      ({ name }) => name,
    )
    return wholeListFor(request, {
      items: byName.toSorted((a, b) => a.priority - b.priority),
      nameOf: ({ name }) => name,
      render: (policy) => policy,
    })
  }
  server.get(path, management, list)
  server.get(`${path}/:vhost`, management, list)

  server.get(`${path}/:vhost/:name`, management, (request, reply) => {
    const vhost = vhostOf(request)
    const policy = policiesOf(vhost).get(nameOf(request))
    if (policy === undefined) throw notFound()
    return reply.send(objectFor(request, renderPolicy(vhost, policy)))
  })

  server.put(`${path}/:vhost/:name`, management, async (request, reply) => {
    const vhost = vhostOf(request)
    const name = nameOf(request)
    const body = bodyOf(request)
    const { definition, pattern } = requireFields(body, ['pattern', 'definition'])
    const old = policiesOf(vhost).get(name)
    if (old !== undefined) checkOldPolicy(api, request.user, vhost, old)
    // The registry refuses other types.
    if (typeof pattern === 'string' && isJsonObject(definition)) {
      checkAlternate(definition)
      await checkNewPolicy(api, request.user, vhost, { pattern, definition })
    }
    await api.command({
      op: 'setPolicy',
      vhost: vhost.name,
      operator,
      name,
      pattern,
      definition,
      priority: body['priority'],
      // The registry refuses words that it does not know.
      applyTo: body['apply-to'] as ApplyTo | undefined,
      ...expectationOf(request),
    })
    return answerPut(reply, old === undefined)
  })

  server.delete(`${path}/:vhost/:name`, management, async (request, reply) => {
    const vhost = vhostOf(request)
    const name = nameOf(request)
    const old = policiesOf(vhost).get(name)
    if (old === undefined) throw notFound()
    checkOldPolicy(api, request.user, vhost, old)
    await api.command({ op: 'clearPolicy', vhost: vhost.name, operator, name })
    return answerDone(reply)
  })
}

/** Such a policy would drop what it is meant to catch. Imports are not checked so: a broker has to take its own export. */
function checkAlternate(definition: Json): void {
  if (definition['alternate-exchange'] === 'amq.default')
    throw badRequest('the default exchange cannot be an alternate-exchange: name another one')
}

interface RenderedPolicy extends Json {
  readonly vhost: string
  readonly name: string
  readonly priority: number
}

function renderPolicy(vhost: VhostRecord, policy: Policy): RenderedPolicy {
  const { applyTo, definition, name, pattern, priority } = policy
  return { vhost: vhost.name, name, pattern, 'apply-to': applyTo, definition, priority }
}

function checkOperatorPolicies({ settings }: Api): void {
  if (!settings['management.restrictions.operator_policy_changes.disabled']) return
  const reason = 'Broker settings disallow editing of operator policies.'
  throw new ApiError(405, 'method_not_allowed', reason)
}
