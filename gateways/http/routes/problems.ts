// What is wrong now, and what helps.

import type { FastifyInstance } from 'fastify'
import type { Topology } from '../../../shared/topology/topology.ts'
import type { ApiUser } from '../access.ts'
import { hasAccess, readsVhost, seesVhost } from '../access.ts'
import type { Api } from '../api.ts'
import { listFor } from '../api.ts'
import type { Problem, ProblemObject } from '../problems/problem.ts'
import { problemsOf } from '../problems/problems.ts'

export function addProblemRoutes(server: FastifyInstance, api: Api): void {
  const problems = problemsOf(api)
  server.addHook('onClose', async () => problems.close())
  server.addHook('onSend', async ({ method }, { statusCode }) => {
    if (method !== 'GET' && method !== 'HEAD' && statusCode < 300) problems.forget()
  })
  server.get('/api/problems', { config: { access: 'management' } }, async (request) => {
    const { topology } = api
    const found = await problems.find()
    return listFor(request, {
      items: found
        .filter(({ object }) => seesProblem(topology, request.user, object))
        .map((problem) => problemFor(topology, request.user, problem)),
      nameOf: ({ object }) => object.name,
      render: (problem) => ({ ...problem }),
    })
  })
}

export function seesProblem(
  topology: Topology,
  reader: ApiUser,
  { type, user, vhost }: ProblemObject,
): boolean {
  if (user !== undefined) return user === reader.name || hasAccess(reader, 'monitoring')
  // A static shovel belongs to no tenant, and its name may tell of one.
  if (type === 'link' && vhost === undefined) return hasAccess(reader, 'monitoring')
  return vhost === undefined || seesVhost(topology, reader, vhost)
}

/** A problem with no more details than the reader would get from the lists of nodes, links and connections. */
export function problemFor(
  topology: Topology,
  reader: ApiUser,
  { withoutDetails, ...problem }: Problem,
): Problem {
  const { client, ...general } = problem
  if (client?.user === reader.name) return problem
  const isDetailed = seesDetails(topology, reader, problem.object)
  const shown = isDetailed ? problem : { ...general, ...withoutDetails }
  // Only administrators may close the connections of others.
  const mayAct = client === undefined || hasAccess(reader, 'administrator')
  return mayAct ? shown : { ...shown, remedy: { text: shown.remedy.text } }
}

function seesDetails(topology: Topology, reader: ApiUser, { type, vhost }: ProblemObject): boolean {
  if (type !== 'link') return hasAccess(reader, 'monitoring')
  if (vhost === undefined) return hasAccess(reader, 'administrator')
  const listsLinks = hasAccess(reader, 'policymaker') || hasAccess(reader, 'monitoring')
  return listsLinks && readsVhost(topology, reader, vhost)
}
