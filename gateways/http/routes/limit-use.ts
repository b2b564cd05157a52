// All limits that can refuse clients, with their use.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { Limit } from '../../../shared/limit-names.ts'
import { limitKey } from '../../../shared/limit-names.ts'
import { hasAccess, visibleVhosts } from '../access.ts'
import type { Api } from '../api.ts'
import { listFor, queryOf } from '../api.ts'
import { limitsOf, withUse } from '../limit-use.ts'
import { inOrderOf } from '../lists/order.ts'

export function addLimitUseRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/limits', { config: { access: 'management' } }, async (request) => {
    const { items } = await api.command({ op: 'refusingLimits' })
    const refused = new Map(items.map((each) => [limitKey(each), each.count]))
    const limits = inOrderOf(
      askedLimits(api, request),
      ({ scope }) => scope,
      ({ owner }) => owner,
    )
    return listFor(request, {
      items: await withUse(api, limits),
      nameOf: ({ name }) => name,
      render: (limit) => ({ ...limit, refused: refused.get(limitKey(limit)) ?? 0 }),
    })
  })
}

/** Without the tag `monitoring`, users see their own limits and those of their vhosts. */
function askedLimits(api: Api, request: FastifyRequest): Limit[] {
  const { topology } = api
  const { user } = request
  const seesAll = hasAccess(user, 'monitoring')
  const users = seesAll ? [...topology.users.keys()] : [user.name]
  const owners = [
    ...(seesAll ? [{ scope: 'node', owner: '' } as const] : []),
    ...visibleVhosts(topology, user).map(({ name }) => ({ scope: 'vhost', owner: name }) as const),
    ...users.map((owner) => ({ scope: 'user', owner }) as const),
  ]
  const query = queryOf(request)
  return owners
    .filter(({ scope }) => (query['scope'] ?? scope) === scope)
    .filter(({ owner }) => (query['owner'] ?? owner) === owner)
    .flatMap((owner) => limitsOf(api, owner))
}
