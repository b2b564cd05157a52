// Limits of vhosts and of users: connections, channels, queues.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { Limits } from '../../../shared/bus/commands.ts'
import { hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, bodyOf, listFor, paramsOf } from '../api.ts'
import { badRequest, noSuch, notAuthorised } from '../api-error.ts'
import { requireFields } from '../body-fields.ts'
import { expectationOf } from '../conditions.ts'
import type { Json } from '../lists/list.ts'
import { inOrderOf } from '../lists/order.ts'
import { userOf } from './users.ts'

const management = { config: { access: 'management' } } as const
const administrator = { config: { access: 'administrator' } } as const

/** What has limits: a vhost or a user. */
interface Limited {
  readonly name: string
  readonly limits: Limits
}

export function addVhostLimitRoutes(server: FastifyInstance, api: Api): void {
  const list = async (request: FastifyRequest): Promise<unknown> =>
    listLimits(request, 'vhost', api.vhostsOf(request))
  server.get('/api/vhost-limits', management, list)
  server.get('/api/vhost-limits/:vhost', management, list)

  const vhostOf = (request: FastifyRequest): Limited => {
    const vhost = api.topology.vhosts.get(paramsOf(request)['vhost'] as string)
    if (vhost === undefined) throw noSuch('virtual host', paramsOf(request)['vhost'])
    return vhost
  }

  server.put('/api/vhost-limits/:vhost/:name', administrator, async (request, reply) => {
    const { name: vhost } = vhostOf(request)
    await api.command({
      op: 'setVhostLimits',
      vhost,
      limits: limitIn(request),
      ...expectationOf(request),
    })
    return answerDone(reply)
  })

  server.delete('/api/vhost-limits/:vhost/:name', administrator, async (request, reply) => {
    const { limits, name: vhost } = vhostOf(request)
    const name = paramsOf(request)['name'] as string
    if (Object.hasOwn(limits, name)) {
      await api.command({ op: 'setVhostLimits', vhost, limits: {}, clear: name })
    }
    return answerDone(reply)
  })
}

export function addUserLimitRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/user-limits', administrator, (request, reply) =>
    reply.send(listLimits(request, 'user', api.topology.users.values())),
  )

  server.get('/api/user-limits/:user', management, (request, reply) => {
    const isOwn = request.user.name === paramsOf(request)['user']
    if (!isOwn && !hasAccess(request.user, 'monitoring')) {
      throw notAuthorised('the limits of another user need the tag monitoring or administrator')
    }
    // A user of a directory or an identity provider has none.
    const isUnknown = isOwn && !api.topology.users.has(request.user.name)
    return reply.send(listLimits(request, 'user', isUnknown ? [] : [userOf(api, request)]))
  })

  server.put('/api/user-limits/:user/:name', administrator, async (request, reply) => {
    const user = paramsOf(request)['user'] as string
    if (!api.topology.users.has(user)) throw badRequest(`no user '${user}'`)
    await api.command({
      op: 'setUserLimits',
      user,
      limits: limitIn(request),
      ...expectationOf(request),
    })
    return answerDone(reply)
  })

  server.delete('/api/user-limits/:user/:name', administrator, async (request, reply) => {
    const { limits, name: user } = userOf(api, request)
    const name = paramsOf(request)['name'] as string
    if (name === 'all') await api.command({ op: 'setUserLimits', user, limits: {} })
    else if (Object.hasOwn(limits, name)) {
      await api.command({ op: 'setUserLimits', user, limits: {}, clear: name })
    }
    return answerDone(reply)
  })
}

function limitIn(request: FastifyRequest): Json {
  const { value } = requireFields(bodyOf(request), ['value'])
  return { [paramsOf(request)['name'] as string]: value }
}

function listLimits(
  request: FastifyRequest,
  kind: 'vhost' | 'user',
  all: Iterable<Limited>,
): unknown {
  const limited = [...all].filter(({ limits }) => Object.keys(limits).length > 0)
  return listFor(request, {
    items: inOrderOf(limited, ({ name }) => name),
    nameOf: ({ name }) => name,
    render: ({ limits, name }) => ({ [kind]: name, value: limits }),
  })
}
