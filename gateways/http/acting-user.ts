// Who has sent the request that is being answered, for `user_who_performed_action` in the events that it causes.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { FastifyInstance } from 'fastify'
import { nodeUser } from '../../shared/topology/permissions.ts'

const users = new AsyncLocalStorage<string | undefined>()

export function trackActingUsers(server: FastifyInstance): void {
  server.addHook('preHandler', ({ user }, _reply, done) =>
    users.run(user?.name === nodeUser ? 'rmq-cli' : user?.name, done),
  )
}

/** Undefined on a node without the event exchange. */
export function actingUser(): string | undefined {
  return users.getStore()
}
