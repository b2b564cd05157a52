// Lets a request delete only what its sender has seen.

import type { FastifyRequest } from 'fastify'
import { queryOf } from '../api.ts'
import { ApiError } from '../api-error.ts'

/** Whether the parameter `version` is missing, or is this one. */
export function meansVersion(request: FastifyRequest, version: string): boolean {
  return (queryOf(request)['version'] ?? version) === version
}

export function hasChanged(how: string): ApiError {
  return new ApiError(412, 'precondition_failed', `${how} Nothing was deleted.`)
}
