// Who may see and close which connections: users their own, and others by their tags.

import type { FastifyRequest } from 'fastify'
import type { ApiUser } from '../access.ts'
import { hasAccess } from '../access.ts'
import type { Api } from '../api.ts'
import { paramsOf } from '../api.ts'
import { notAuthorised } from '../api-error.ts'

/** The user whose connections are shown; undefined: everybody's are. */
export function shownUser(user: ApiUser): string | undefined {
  return hasAccess(user, 'monitoring') ? undefined : user.name
}

/** Throws a 401 for who is neither `owner` nor has that access. */
export function checkOwner(
  user: ApiUser,
  owner: string,
  access: 'monitoring' | 'administrator',
): void {
  if (user.name === owner || hasAccess(user, access)) return
  throw notAuthorised(`that belongs to another user, so it needs the tag ${access}`)
}

/** The vhost that the path names, if it names one. */
export function vhostIn(api: Api, request: FastifyRequest): string | undefined {
  return paramsOf(request)['vhost'] === undefined ? undefined : api.vhostOf(request).name
}

/** In the order of vhosts, then of names. */
export function inOrder<T extends { readonly vhost: string }>(
  items: readonly T[],
  nameOf: (item: T) => string,
): readonly T[] {
  return items.toSorted((a, b) => compare(a.vhost, b.vhost) || compare(nameOf(a), nameOf(b)))
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
