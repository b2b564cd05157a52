// The status of shovels, federation links and MQTT bridges, and their restart. They are defined by runtime parameters.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { LinkKind, LinkStatus } from '../../../shared/links/status.ts'
import { checkAccess, hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, paramsOf, wholeListFor } from '../api.ts'
import { notFound } from '../api-error.ts'
import { askLinks, stateName } from '../link-status.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'
import { nodeName } from '../node-name.ts'
import { addHttpSourceRoutes } from './http-sources.ts'

const management = { config: { access: 'management' } } as const
const policymaker = { config: { access: 'policymaker' } } as const

export function addLinkRoutes(server: FastifyInstance, api: Api): void {
  addShovelRoutes(server, api)
  addFederationRoutes(server, api)
  addBridgeRoutes(server, api)
  addHttpSourceRoutes(server, api)
}

function addShovelRoutes(server: FastifyInstance, api: Api): void {
  for (const path of ['/api/shovels', '/api/shovels/:vhost']) {
    server.get(path, management, async (request) =>
      listOfLinks(request, await visibleLinks(api, request, 'shovel'), renderShovel),
    )
  }

  const one = '/api/shovels/vhost/:vhost/:name'
  const shovelOf = (request: FastifyRequest): Promise<LinkStatus> =>
    namedLink(api, request, 'shovel')

  server.get(one, management, async (request) =>
    objectFor(request, renderShovel(await shovelOf(request))),
  )

  server.delete(one, policymaker, async (request, reply) => {
    const { name: vhost } = api.openVhostOf(request)
    const name = paramsOf(request)['name'] as string
    await api.command({ op: 'clearParameter', vhost, component: 'shovel', name })
    return answerDone(reply)
  })

  server.delete(`${one}/restart`, policymaker, async (request, reply) => {
    await askLinks(api.host, { links: 'shovel', restart: (await shovelOf(request)).id })
    return answerDone(reply)
  })
}

function addFederationRoutes(server: FastifyInstance, api: Api): void {
  for (const path of ['/api/federation-links', '/api/federation-links/:vhost']) {
    server.get(path, management, async (request) =>
      listOfLinks(request, await visibleLinks(api, request, 'federation'), renderFederationLink),
    )
    server.get(`${path}/state/down`, management, async (request) => {
      const links = await visibleLinks(api, request, 'federation')
      const failed = links.filter(({ state }) => state === 'failed')
      return listOfLinks(request, failed, renderFederationLink)
    })
  }

  const restart = '/api/federation-links/vhost/:vhost/:id/:node/restart'
  server.delete(restart, policymaker, async (request, reply) => {
    const { id } = paramsOf(request)
    const links = await visibleLinks(api, request, 'federation')
    if (!links.some((link) => link.id === id)) throw notFound()
    await askLinks(api.host, { links: 'federation', restart: id })
    return answerDone(reply)
  })
}

function addBridgeRoutes(server: FastifyInstance, api: Api): void {
  for (const path of ['/api/mqtt-bridges', '/api/mqtt-bridges/:vhost']) {
    server.get(path, management, async (request) =>
      listOfLinks(request, await visibleLinks(api, request, 'mqtt-bridge'), renderShovel),
    )
  }

  server.delete(
    '/api/mqtt-bridges/vhost/:vhost/:name/restart',
    policymaker,
    async (request, reply) => {
      await askLinks(api.host, {
        links: 'mqtt-bridge',
        restart: (await namedLink(api, request, 'mqtt-bridge')).id,
      })
      return answerDone(reply)
    },
  )
}

async function namedLink(api: Api, request: FastifyRequest, kind: LinkKind): Promise<LinkStatus> {
  const { name, vhost } = paramsOf(request)
  const links = await visibleLinks(api, request, kind)
  // A static shovel has no vhost, so any will do, but a dynamic one of the same name comes first.
  const found = links.findLast(({ fields }) => fields['name'] === name)
  if (found === undefined) throw notFound(`no ${kind} '${name}' in vhost '${vhost}'`)
  return found
}

/** Links are shown to those who monitor them or define them; static ones to administrators alone. */
export async function visibleLinks(
  api: Api,
  request: FastifyRequest,
  kind: LinkKind,
): Promise<readonly LinkStatus[]> {
  const { user } = request
  if (!hasAccess(user, 'policymaker')) checkAccess(user, 'monitoring')
  const vhosts = new Set<string | undefined>(api.openVhostsOf(request).map(({ name }) => name))
  const { name, vhost } = paramsOf(request)
  const isListOfVhost = vhost !== undefined && name === undefined
  if (hasAccess(user, 'administrator') && !isListOfVhost) vhosts.add(undefined)
  const links = await askLinks(api.host, { links: kind })
  return inOrderOf(
    links.filter((link) => vhosts.has(link.vhost)),
    (link) => link.vhost ?? '',
    ({ title }) => title,
  )
}

function listOfLinks(
  request: FastifyRequest,
  items: readonly LinkStatus[],
  render: (link: LinkStatus) => Json,
): unknown {
  return wholeListFor(request, { items, nameOf: ({ title }) => title, render })
}

function renderLink(link: LinkStatus): Json {
  const { fields, flow, forwarded, pending, since, unconfirmed, vhost } = link
  return {
    node: nodeName,
    timestamp: new Date(since).toISOString().slice(0, 19).replace('T', ' '),
    vhost,
    ...fields,
    next_attempt_in: link.state === 'failed' ? secondsOf(link.retryInMs) : undefined,
    blocked_status: link.state === 'running' ? flow : undefined,
    forwarded,
    rejected: link.rejected,
    pending,
    remaining_unacked: unconfirmed,
  }
}

function secondsOf(ms: number | undefined): number | null {
  return ms === undefined ? null : Math.ceil(ms / 1000)
}

function renderShovel(link: LinkStatus): Json {
  const { reason, state, vhost } = link
  return {
    ...renderLink(link),
    type: vhost === undefined ? 'static' : 'dynamic',
    state: stateName(link),
    reason: state === 'finished' ? 'it has moved all that src-delete-after asks for' : reason,
  }
}

function renderFederationLink(link: LinkStatus): Json {
  const { id, reason, state, title } = link
  return {
    ...renderLink(link),
    id,
    status: stateName(link),
    local_connection: state === 'running' ? title : undefined,
    error: reason,
  }
}
