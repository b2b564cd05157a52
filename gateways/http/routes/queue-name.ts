// The queue that one of Warren's own endpoints is about.

import type { FastifyRequest } from 'fastify'
import { hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { notAuthorised } from '../api-error.ts'
import { queueOf } from './queues.ts'

/** The fields by which a command names its queue. */
export interface QueueName {
  readonly vhost: string
  readonly queue: string
}

/** An exclusive queue belongs to its connection, so these endpoints are open there only to administrators. */
export function queueNameOf(api: Api, request: FastifyRequest): QueueName {
  const { name, owner, vhost } = queueOf(api, request)
  if (owner !== undefined && !hasAccess(request.user, 'administrator'))
    throw notAuthorised('Only administrators have access to an exclusive queue')
  return { vhost: vhost.name, queue: name }
}
