// The runtime parameters of a vhost. Each belongs to a component, such as a shovel.
// Operator policies and limits of vhosts are shown among them.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { withKeptSecrets } from '../../../shared/links/kept-secrets.ts'
import {
  checkLinkParameter,
  maskSecrets,
  withLoopbackDenied,
} from '../../../shared/links/parameters.ts'
import { readShovel } from '../../../shared/links/shovel.ts'
import { failuresProblem } from '../../../shared/links/shovel-safety.ts'
import { hidden } from '../../../shared/redaction.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { checkAccess, hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, listFor, paramsOf, queryOf } from '../api.ts'
import { badRequest, notAuthorised, notFound } from '../api-error.ts'
import { requireFields } from '../body-fields.ts'
import { expectationOf } from '../conditions.ts'
import { checkLinkLogins } from '../link-access.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'
import { checkPoliciesOfUpstream } from '../policy-access.ts'

interface Parameter extends Json {
  readonly vhost: string
  readonly component: string
  readonly name: string
  readonly value: unknown
}

const policymaker = { config: { access: 'policymaker' } } as const

export function addParameterRoutes(server: FastifyInstance, api: Api): void {
  const showsSecrets = api.settings['management.show_secrets']
  const shown = (parameter: Parameter, hasSecrets: boolean): Parameter =>
    hasSecrets ? parameter : { ...parameter, value: maskSecrets(parameter.value) }
  const list = async (request: FastifyRequest): Promise<unknown> => {
    const { component } = paramsOf(request)
    const parameters = api
      .openVhostsOf(request)
      .flatMap((vhost) => [...parametersOf(vhost)])
      .map((parameter) => shown(parameter, showsSecrets === 'always'))
    return listFor(request, {
      items: inOrderOf(
        parameters.filter((each) => component === undefined || each.component === component),
        ({ vhost }) => vhost,
        ({ name }) => name,
      ),
      nameOf: ({ name }) => name,
      render: (parameter) => parameter,
    })
  }
  server.get('/api/parameters', policymaker, list)
  server.get('/api/parameters/:component', policymaker, list)
  server.get('/api/parameters/:component/:vhost', policymaker, list)

  server.get('/api/parameters/:component/:vhost/:name', policymaker, (request, reply) =>
    reply.send(
      objectFor(
        request,
        shown(parameterOf(api, request), !isMasked(request) && showsSecrets !== 'never'),
      ),
    ),
  )

  server.put('/api/parameters/:component/:vhost/:name', policymaker, async (request, reply) => {
    const { name: vhost } = api.openVhostOf(request)
    const isNew = findParameter(api, request) === undefined
    const { component, name } = paramsOf(request) as { component: string; name: string }
    const value = valueIn(api, request)
    await setParameter(api, request, { vhost, component, name, value })
    return answerPut(reply, isNew)
  })

  server.delete('/api/parameters/:component/:vhost/:name', policymaker, async (request, reply) => {
    const { component, name, vhost } = parameterOf(api, request)
    checkComponent(request, component)
    await api.command({ op: 'clearParameter', vhost, component, name })
    return answerDone(reply)
  })
}

/**
 * Throws an ApiError for a link that would reach what the user may not. `checkedKey` names a URI for which the caller
 * has made sure of that.
 */
export async function setParameter(
  api: Api,
  request: FastifyRequest,
  parameter: Parameter,
  checkedKey?: string,
): Promise<void> {
  const { component, name, value, vhost } = parameter
  const { user } = request
  checkComponent(request, component)
  if (JSON.stringify(value).includes(hidden)) {
    throw badRequest(
      `The value has the mask ${hidden} in place of a secret. Write the secret, or see management.show_secrets`,
    )
  }
  const upstreams = api.topology.vhosts.get(vhost)?.parameters.get('federation-upstream')
  const { logins, problem } = checkLinkParameter(component, value, vhost, upstreams)
  const shovel = component === 'shovel' && problem === undefined ? readShovel(value) : undefined
  const isAdministrator = hasAccess(user, 'administrator')
  if (
    shovel?.destination.protocol === 'http' &&
    api.settings['links.allowed_addresses'].length === 0 &&
    !isAdministrator
  ) {
    throw notAuthorised(
      'Only administrators may define webhooks, unless links.allowed_addresses is set',
    )
  }
  const unchecked = logins.filter(({ key }) => key === undefined || key !== checkedKey)
  await checkLinkLogins(api, user, unchecked)
  if (component.startsWith('federation-upstream'))
    checkPoliciesOfUpstream(api, user, api.openVhostOf(request), name)
  // Imports are not checked so: a broker has to take its own export, whatever has become of the queues.
  const loss = shovel && failuresProblem(shovel, api.topology.vhosts)
  if (loss !== undefined) throw badRequest(`Validation failed\n\n${loss}\n`)
  const stored = isAdministrator || problem !== undefined ? value : withLoopbackDenied(value)
  const conditions = expectationOf(request)
  await api.command({ op: 'setParameter', vhost, component, name, value: stored, ...conditions })
}

function* parametersOf(record: VhostRecord): Generator<Parameter> {
  const { limits, name: vhost, operatorPolicies, parameters } = record
  for (const [component, byName] of parameters) {
    for (const [name, value] of byName) yield { vhost, component, name, value }
  }
  for (const { applyTo, definition, name, pattern, priority } of operatorPolicies.list()) {
    const value = { pattern, definition, priority, 'apply-to': applyTo }
    yield { vhost, component: 'operator_policy', name, value }
  }
  if (Object.keys(limits).length > 0) {
    yield { vhost, component: 'vhost-limits', name: 'limits', value: limits }
  }
}

function findParameter(api: Api, request: FastifyRequest): Parameter | undefined {
  const { component, name } = paramsOf(request)
  return [...parametersOf(api.openVhostOf(request))].find(
    (parameter) => parameter.component === component && parameter.name === name,
  )
}

/** The parameter that the path names. Throws a 404 where there is none. */
function parameterOf(api: Api, request: FastifyRequest): Parameter {
  const parameter = findParameter(api, request)
  if (parameter === undefined) throw notFound()
  return parameter
}

function isMasked(request: FastifyRequest): boolean {
  const { secrets } = queryOf(request)
  if (secrets !== undefined && secrets !== 'masked')
    throw badRequest("secrets can only be 'masked'")
  return secrets === 'masked'
}

/** Who keeps a secret can have it sent to a host of their own, so they must be allowed to read it. */
function valueIn(api: Api, request: FastifyRequest): unknown {
  const { value } = requireFields(bodyOf(request), ['value'])
  if (!isMasked(request)) return value
  const stored = parameterOf(api, request).value
  const readsSecrets =
    api.settings['management.show_secrets'] !== 'never' || hasAccess(request.user, 'administrator')
  return readsSecrets ? withKeptSecrets(value, stored) : value
}

/** Limits are for administrators alone, as at their own endpoint. */
function checkComponent({ user }: FastifyRequest, component: string): void {
  if (component === 'vhost-limits') checkAccess(user, 'administrator')
}
