// Additional passwords of a user. Several are valid at once, so clients can be moved from one to the
// next without an outage.

import { randomBytes } from 'node:crypto'
import type { FastifyInstance } from 'fastify'
import { hashPassword, sha256Algorithm } from '../../../shared/topology/passwords.ts'
import type { Api } from '../api.ts'
import { answerDone, answerPut, bodyOf, paramsOf } from '../api.ts'
import { badRequest, notFound } from '../api-error.ts'
import { textOf } from '../body-fields.ts'
import { administratorGuardOf, expectationOf } from '../conditions.ts'
import { hashNewPassword, readExpiry } from '../new-password.ts'
import { checkUnprotected, userOf } from './users.ts'

export function addPasswordRoutes(server: FastifyInstance, api: Api): void {
  const administrator = { config: { access: 'administrator' } } as const

  server.get('/api/users/:user/passwords', administrator, async (request) =>
    (userOf(api, request).additionalPasswords ?? []).map(({ expiresAt, name }) => ({
      name,
      expires_at: expiresAt === undefined ? null : new Date(expiresAt).toISOString(),
    })),
  )

  server.put('/api/users/:user/passwords/:name', administrator, async (request, reply) => {
    const user = userOf(api, request)
    checkUnprotected(user)
    const name = paramsOf(request)['name'] as string
    const body = bodyOf(request)
    const given = textOf(body['password'], 'password')
    if (given === '') throw badRequest('a password may not be blank')
    const expiresAt = readExpiry(api, body, 'expires_at', true) ?? undefined
    const secret = given ?? randomBytes(32).toString('hex')
    // Nobody can guess 256 random bits, so they need neither the validator nor a slow hash.
    const hashed =
      given === undefined
        ? {
            passwordHash: hashPassword(secret, sha256Algorithm, randomBytes),
            hashingAlgorithm: sha256Algorithm,
          }
        : await hashNewPassword(api, secret)
    await api.command({
      op: 'setAdditionalPassword',
      user: user.name,
      name,
      password: { ...hashed, expiresAt },
      ...expectationOf(request),
    })
    if (given === undefined) return reply.code(201).send({ password: secret })
    return answerPut(reply, user.additionalPasswords?.some((each) => each.name === name) !== true)
  })

  server.delete('/api/users/:user/passwords/:name', administrator, async (request, reply) => {
    const user = userOf(api, request)
    checkUnprotected(user)
    const name = paramsOf(request)['name'] as string
    if (user.additionalPasswords?.some((each) => each.name === name) !== true) throw notFound()
    await api.command({
      op: 'setAdditionalPassword',
      user: user.name,
      name,
      password: undefined,
      ...administratorGuardOf(api, request),
    })
    return answerDone(reply)
  })
}
