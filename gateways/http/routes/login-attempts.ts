// How often clients have tried to log in, and failed.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { LoginCounts } from '../../../shared/bus/commands.ts'
import { NodeColumn } from '../../../shared/statistics/columns.ts'
import type { Api } from '../api.ts'
import { answerDone, paramsOf } from '../api.ts'
import { notFound } from '../api-error.ts'
import { isNode } from '../cluster.ts'
import type { Json } from '../lists/list.ts'
import { nodeName } from '../node-name.ts'

export function addLoginAttemptRoutes(server: FastifyInstance, api: Api): void {
  server.get('/api/auth/throttled', { config: { access: 'monitoring' } }, async () => {
    const { items } = await api.command({ op: 'throttledLogins' })
    return {
      refused: api.statistics.node.value(NodeColumn.loginsThrottled),
      items: items.map(({ waitMs, ...item }) => ({
        ...item,
        retry_after: Math.ceil(waitMs / 1000),
      })),
    }
  })

  server.delete(
    '/api/auth/throttled',
    { config: { access: 'administrator' } },
    async (_, reply) => {
      await api.command({ op: 'clearThrottledLogins' })
      return answerDone(reply)
    },
  )

  for (const path of ['/api/auth/attempts/:node', '/api/auth/attempts/:node/source']) {
    const bySource = path.endsWith('/source')

    server.get(path, { config: { access: 'monitoring' } }, async (request) => {
      if (!hasCounts(api, request)) return []
      if (bySource && !api.settings.track_auth_attempt_source) return []
      const { items } = await api.command({ op: 'loginAttempts', bySource })
      return items.map(renderCounts)
    })

    server.delete(path, { config: { access: 'administrator' } }, async (request, reply) => {
      if (hasCounts(api, request)) await api.command({ op: 'forgetLoginAttempts' })
      return answerDone(reply)
    })
  }
}

/** The leader counts the attempts of all nodes. The others have none, so that sums over the nodes are right. */
function hasCounts({ host }: Api, request: FastifyRequest): boolean {
  const { node } = paramsOf(request)
  if (!isNode(host, node)) throw notFound()
  return node === nodeName
}

function renderCounts({ address, failed, protocol, succeeded, user }: LoginCounts): Json {
  return {
    ...(user === undefined ? {} : { remote_address: address, username: user }),
    protocol,
    auth_attempts: succeeded + failed,
    auth_attempts_failed: failed,
    auth_attempts_succeeded: succeeded,
  }
}
