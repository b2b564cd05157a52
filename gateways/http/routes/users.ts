// Users. Who has the tag `protected` is not changed here.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { CommandOf, VhostPermissions } from '../../../shared/bus/commands.ts'
import { passwordJson } from '../../../shared/definitions/password-json.ts'
import { userLimitNames } from '../../../shared/topology/limit-names.ts'
import { isBase64, scryptAlgorithm, scryptHashBytes } from '../../../shared/topology/passwords.ts'
import type { UserRecord } from '../../../shared/topology/records.ts'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { Api, Query } from '../api.ts'
import { answerDone, answerPut, bodyOf, listFor, paramsOf } from '../api.ts'
import { badRequest, notFound, wrongField } from '../api-error.ts'
import { requireFields, requireTexts, textOf } from '../body-fields.ts'
import { administratorGuardOf, expectationOf } from '../conditions.ts'
import type { Json } from '../lists/list.ts'
import { objectFor } from '../lists/object.ts'
import { inOrderOf } from '../lists/order.ts'
import { hashNewPassword, readExpiry } from '../new-password.ts'
import { wordsOf } from '../words.ts'

const tagCountMax = 32

export function addUserRoutes(server: FastifyInstance, api: Api): void {
  const administrator = { config: { access: 'administrator' } } as const
  const list = (request: FastifyRequest, users: Iterable<UserRecord>): unknown =>
    listFor(request, {
      items: inOrderOf(users, ({ name }) => name),
      nameOf: ({ name }) => name,
      render: renderUser,
    })

  server.get('/api/users', administrator, (request, reply) =>
    reply.send(list(request, api.topology.users.values())),
  )

  server.get('/api/users/without-permissions', administrator, (request, reply) => {
    const users = [...api.topology.users.values()]
    return reply.send(
      list(
        request,
        users.filter(({ permissions }) => permissions.size === 0),
      ),
    )
  })

  server.get('/api/users/:user', administrator, (request, reply) =>
    reply.send(objectFor(request, renderUser(userOf(api, request)))),
  )

  server.put('/api/users/:user', administrator, async (request, reply) => {
    const name = paramsOf(request)['user'] as string
    const body = bodyOf(request)
    const before = api.topology.users.get(name)
    checkUnprotected(before)
    const user = await readUser(api, name, body)
    const limits = readLimits(body)
    await api.command({
      ...user,
      permissions: before === undefined ? readPermissions(api.topology, body) : [],
      ...expectationOf(request),
      ...administratorGuardOf(api, request),
    })
    if (Object.keys(limits).length > 0)
      await api.command({ op: 'setUserLimits', user: name, limits })
    return answerPut(reply, before === undefined)
  })

  server.delete('/api/users/:user', administrator, async (request, reply) => {
    const user = userOf(api, request)
    checkUnprotected(user)
    await api.command({ op: 'deleteUser', name: user.name, ...administratorGuardOf(api, request) })
    return answerDone(reply)
  })

  server.post('/api/users/bulk-delete', administrator, async (request, reply) => {
    const { users } = requireFields(bodyOf(request), ['users'])
    if (!Array.isArray(users)) throw badRequest('users has to be a list of names')
    for (const name of new Set(users)) {
      const user = api.topology.users.get(name)
      if (user === undefined || isProtected(user)) continue
      await api.command({
        op: 'deleteUser',
        name: user.name,
        ...administratorGuardOf(api, request),
      })
    }
    return answerDone(reply)
  })
}

/** The user that the path names. */
export function userOf(api: Api, request: FastifyRequest): UserRecord {
  const user = api.topology.users.get(paramsOf(request)['user'] as string)
  if (user === undefined) throw notFound()
  return user
}

function renderUser(user: UserRecord): Json {
  const { limits, name, tags } = user
  return { name, ...passwordJson(user), has_password: user.passwordHash !== '', tags, limits }
}

function isProtected({ tags }: UserRecord): boolean {
  return tags.includes('protected')
}

export function checkUnprotected(user: UserRecord | undefined): void {
  if (user !== undefined && isProtected(user)) {
    throw badRequest('Protected users cannot be modified via the HTTP API')
  }
}

/** A user without a password, or with a blank one, cannot log in by password. */
async function readUser(api: Api, name: string, body: Query): Promise<CommandOf<'addUser'>> {
  const password = textOf(body['password'], 'password')
  const passwordHash = textOf(body['password_hash'], 'password_hash')
  if (password !== undefined && passwordHash !== undefined) {
    throw badRequest('a user has either password or password_hash: leave one of them out')
  }
  if (passwordHash !== undefined && !isBase64(passwordHash))
    throw badRequest(
      'the field password_hash has to be in base64, as `warren hash_password` prints it',
    )
  const tags = readTags(body)
  const isScrypt = Buffer.byteLength(passwordHash ?? '', 'base64') === scryptHashBytes
  const hashingAlgorithm =
    textOf(body['hashing_algorithm'], 'hashing_algorithm') ??
    (isScrypt ? scryptAlgorithm : undefined)
  const hashed = password
    ? await hashNewPassword(api, password, hashingAlgorithm)
    : { passwordHash: passwordHash ?? '', hashingAlgorithm }
  const isNew = !['', api.topology.users.get(name)?.passwordHash].includes(hashed.passwordHash)
  const expiresAt = readExpiry(api, body, 'password_expires_at', isNew)
  return { op: 'addUser', name, ...hashed, expiresAt, tags }
}

/** `administrator` is how clients of very old versions ask for that tag. */
function readTags({ administrator, tags }: Query): string[] {
  if (tags === undefined && administrator === undefined)
    throw badRequest('the field tags is missing; for a user without tags it is ""')
  if (tags === undefined) return String(administrator) === 'true' ? ['administrator'] : []
  const words = wordsOf(tags)
  if (words.length > tagCountMax) {
    throw badRequest(`A user can have at most ${tagCountMax} tags (received ${words.length})`)
  }
  return words
}

/** They are checked before anything is changed. */
function readLimits({ limits }: Query): Query {
  const given = (limits ?? {}) as Query
  const isLimit = ([name, value]: [string, unknown]): boolean =>
    userLimitNames.includes(name) && typeof value === 'number'
  if (Object.entries(given).every(isLimit)) return given
  throw wrongField('limits', `an object with numbers for ${userLimitNames.join(', ')}`, limits)
}

/** The permissions that a new user is to have, by vhost. */
function readPermissions(topology: Topology, body: Query): VhostPermissions[] {
  return Object.entries(body['permissions'] ?? {}).map(([vhost, patterns]) => {
    if (!topology.vhosts.has(vhost)) throw badRequest(`no vhost '${vhost}'`)
    const { configure, read, write } = requireTexts((patterns ?? {}) as Query, [
      'configure',
      'write',
      'read',
    ])
    return { vhost, configure, write, read }
  })
}
