// The conditions that a request sets by its headers. The registry checks them.

import type { FastifyRequest } from 'fastify'
import type { CommandConditions } from '../../shared/bus/command-conditions.ts'
import type { Api } from './api.ts'

/** `If-None-Match: *` only adds, and `If-Match: *` only changes (RFC 9110, section 13.1). */
export function expectationOf({ headers }: FastifyRequest): CommandConditions {
  if (headers['if-none-match'] === '*') return { expects: 'missing' }
  return headers['if-match'] === '*' ? { expects: 'present' } : {}
}

/** An administrator whom a directory or an identity provider knows stays one, whatever becomes of internal users. */
export function administratorGuardOf(
  api: Api,
  { headers, user }: FastifyRequest,
): CommandConditions {
  if (headers['x-keep-administrator'] !== 'true' || user.external !== undefined) return {}
  return { keepsAdministrator: { asker: user.name, wall: api.host.wall() } }
}
