// What users may do with queues and exchanges of a vhost, and with routing keys of its topic exchanges.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { UserRecord } from '../../../shared/topology/records.ts'
import type { Access, Grant } from '../../../shared/topology/rights.ts'
import { namePatternOf } from '../../../shared/topology/rights.ts'
import type { ApiUser } from '../access.ts'
import { entersVhost } from '../access.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, paramsOf, wholeListFor } from '../api.ts'
import { badRequest, notFound } from '../api-error.ts'
import { requireTexts, shortTextOf } from '../body-fields.ts'
import { expectationOf } from '../conditions.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'
import { userOf } from './users.ts'

const administrator = { config: { access: 'administrator' } } as const

interface Permission extends Json {
  readonly user: string
  readonly vhost: string
}

export function addPermissionRoutes(server: FastifyInstance, api: Api): void {
  addListRoutes(server, api, 'permissions', permissionsOf)

  server.get('/api/whoami/permissions', { config: { access: 'management' } }, (request, reply) => {
    const { grant } = request.user
    if (grant !== undefined)
      return reply.send(listPermissions(request, grantedTo(api, request.user, grant)))
    const user = api.topology.users.get(request.user.name)
    return reply.send(listPermissions(request, user === undefined ? [] : permissionsOf(user)))
  })

  server.get('/api/permissions/:vhost/:user', administrator, (request, reply) =>
    reply.send(objectFor(request, permissionOf(api, request))),
  )

  server.put('/api/permissions/:vhost/:user', administrator, async (request, reply) => {
    const { user, vhost } = userAndVhostOf(api, request)
    const { configure, read, write } = requireTexts(bodyOf(request), ['configure', 'write', 'read'])
    const isNew = !user.permissions.has(vhost)
    const op = 'setPermissions'
    await api.command({
      op,
      user: user.name,
      vhost,
      configure,
      write,
      read,
      ...expectationOf(request),
    })
    return answerPut(reply, isNew)
  })

  server.delete('/api/permissions/:vhost/:user', administrator, async (request, reply) => {
    const { user, vhost } = permissionOf(api, request)
    await api.command({ op: 'clearPermissions', user, vhost })
    return answerDone(reply)
  })
}

export function addTopicPermissionRoutes(server: FastifyInstance, api: Api): void {
  addListRoutes(server, api, 'topic-permissions', topicPermissionsOf)

  for (const path of [
    '/api/topic-permissions/:vhost/:user',
    '/api/topic-permissions/:vhost/:user/:exchange',
  ]) {
    server.get(path, administrator, (request, reply) =>
      reply.send(listPermissions(request, topicPermissionsAt(api, request))),
    )

    server.delete(path, administrator, async (request, reply) => {
      const [{ user, vhost }] = topicPermissionsAt(api, request)
      const name = paramsOf(request)['exchange']
      const exchange = name === 'amq.default' ? '' : name
      await api.command({ op: 'clearTopicPermissions', user, vhost, exchange })
      return answerDone(reply)
    })
  }

  server.put('/api/topic-permissions/:vhost/:user', administrator, async (request, reply) => {
    const { user, vhost } = userAndVhostOf(api, request)
    const { exchange, read, write } = requireTexts(bodyOf(request), ['exchange', 'write', 'read'])
    const isNew = (user.topicPermissions.get(vhost)?.size ?? 0) === 0
    const op = 'setTopicPermissions'
    await api.command({
      op,
      user: user.name,
      vhost,
      exchange: shortTextOf(exchange, 'exchange'),
      write,
      read,
      ...expectationOf(request),
    })
    return answerPut(reply, isNew)
  })
}

/** The lists of all permissions, of those of a user, and of those in a vhost. */
function addListRoutes(
  server: FastifyInstance,
  api: Api,
  kind: 'permissions' | 'topic-permissions',
  permissionsOfUser: (user: UserRecord) => readonly Permission[],
): void {
  const all = (): Permission[] => [...api.topology.users.values()].flatMap(permissionsOfUser)

  server.get(`/api/${kind}`, administrator, (request, reply) =>
    reply.send(listPermissions(request, all())),
  )

  server.get(`/api/users/:user/${kind}`, administrator, (request, reply) =>
    reply.send(listPermissions(request, permissionsOfUser(userOf(api, request)))),
  )

  server.get(`/api/vhosts/:vhost/${kind}`, administrator, (request, reply) => {
    const { name } = api.vhostOf(request)
    const inVhost = all().filter(({ vhost }) => vhost === name)
    return reply.send(listPermissions(request, inVhost))
  })
}

function listPermissions(request: FastifyRequest, permissions: readonly Permission[]): unknown {
  return wholeListFor(request, {
    items: inOrderOf(
      permissions,
      ({ vhost }) => vhost,
      ({ user }) => user,
    ),
    nameOf: ({ user }) => user,
    render: (permission) => permission,
  })
}

function permissionsOf({ name: user, permissions }: UserRecord): Permission[] {
  return [...permissions].map(([vhost, { configure, read, write }]) => ({
    user,
    vhost,
    configure,
    write,
    read,
  }))
}

function topicPermissionsOf({ name: user, topicPermissions }: UserRecord): Permission[] {
  return [...topicPermissions].flatMap(([vhost, byExchange]) =>
    [...byExchange].map(([exchange, { read, write }]) => ({ user, vhost, exchange, write, read })),
  )
}

/** The permissions that the path names. Throws a 404 where there are none. */
function permissionOf(api: Api, request: FastifyRequest): Permission {
  const permission = permissionsOf(userOf(api, request)).find(isInVhost(request))
  if (permission === undefined) throw notFound()
  return permission
}

/** The topic permissions that the path names, at least one. Throws a 404 where there are none. */
function topicPermissionsAt(
  api: Api,
  request: FastifyRequest,
): readonly [Permission, ...Permission[]] {
  const [first, ...others] = topicPermissionsOf(userOf(api, request)).filter(isInVhost(request))
  if (first === undefined) throw notFound()
  return [first, ...others]
}

function isInVhost(request: FastifyRequest): (permission: Permission) => boolean {
  const { vhost } = paramsOf(request)
  return (permission) => permission.vhost === vhost
}

/** Who is to be allowed something, and where. Throws a 400 where one of the two is not there. */
function userAndVhostOf(
  api: Api,
  request: FastifyRequest,
): { readonly user: UserRecord; readonly vhost: string } {
  const { user: name, vhost } = paramsOf(request) as { user: string; vhost: string }
  const user = api.topology.users.get(name)
  if (user === undefined) throw badRequest(`there is no user '${name}'`)
  if (!api.topology.vhosts.has(vhost)) throw badRequest(`there is no virtual host '${vhost}'`)
  return { user, vhost }
}

function grantedTo({ topology }: Api, user: ApiUser, grant: Grant): Permission[] {
  return [...topology.vhosts.keys()]
    .filter((vhost) => entersVhost(topology, user, vhost))
    .map((vhost) => {
      const of = (access: Access): string => namePatternOf(grant, vhost, access)
      return {
        user: user.name,
        vhost,
        configure: of('configure'),
        write: of('write'),
        read: of('read'),
      }
    })
}
