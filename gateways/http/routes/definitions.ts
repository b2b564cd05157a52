// Definitions files: export and import of the node, or of one virtual host, and what an import would change.

import { randomUUID } from 'node:crypto'
import { Readable } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { Config } from '../../../shared/config/schema.ts'
import type { Definitions } from '../../../shared/definitions/definitions.ts'
import { withoutSecrets } from '../../../shared/links/parameters.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { systemExchanges } from '../../../shared/topology/system-exchanges.ts'
import { inTurns, textInTurns } from '../../../shared/turns.ts'
import { clientAddressOf } from '../../host/http/request-source.ts'
import type { Api } from '../api.ts'
import { answerDone, paramsOf, queryOf } from '../api.ts'
import type { ApiError } from '../api-error.ts'
import { badRequest, notFound } from '../api-error.ts'
import { booleanOf } from '../body-fields.ts'
import { administratorGuardOf } from '../conditions.ts'
import { declaredOn } from '../definitions/declared.ts'
import { FileReader } from '../definitions/file-reader.ts'
import type { Import } from '../definitions/imports.ts'
import { Imports } from '../definitions/imports.ts'
import { checkNoLockout } from '../definitions/lockout.ts'
import type { UploadPlan } from '../definitions/upload-plan.ts'
import { checkPlanId, planUpload, renderPlan } from '../definitions/upload-plan.ts'
import type { FileOrigin } from '../definitions/writer.ts'
import { writeNodeDefinitions, writeVhostDefinitions } from '../definitions/writer.ts'

interface PlannedUpload {
  readonly planned: UploadPlan
  readonly redirect: string | undefined
  /** Undefined: the file is for the node. */
  readonly vhost: string | undefined
}

/** How long an import in the background is waited for before the first answer. */
const backgroundMs = 500

/** What may stand in a header without quotes. */
const fileName = /^[\w!#$%&'*+.^`|~-]+$/

export function addDefinitionRoutes(server: FastifyInstance, api: Api): void {
  const administrator = { config: { access: 'administrator' } } as const
  const exportTo = exportHandler(api)
  const reader = new FileReader(systemExchanges(api.settings))
  const imports = new Imports(api)
  server.addHook('onClose', async () => {
    imports.close()
    await reader.close()
  })
  addImportRoutes(server, imports)

  const plan = async (request: FastifyRequest, altersQueues: boolean): Promise<PlannedUpload> => {
    const vhost = vhostOf(api, request, notFound)
    const { file, redirect } = await reader.read(request, vhost?.name)
    const prune = queryOf(request)['prune'] === 'true'
    const planned = await planUpload(api, file, vhost, {
      altersQueues,
      prune,
      keepUser: request.user.name,
    })
    const guard = administratorGuardOf(api, request).keepsAdministrator
    if (guard !== undefined) checkNoLockout(api, planned.plan, guard)
    return { planned, redirect, vhost: vhost?.name }
  }

  const answerPlan = async (request: FastifyRequest, reply: FastifyReply): Promise<unknown> =>
    reply.send(await renderPlan(api, (await plan(request, true)).planned))

  const importFrom = async (request: FastifyRequest, reply: FastifyReply): Promise<unknown> => {
    const query = queryOf(request)
    if (query['plan'] === 'true') return answerPlan(request, reply)
    // RabbitMQ's import changes no queue, so only one does that names a plan in which it was shown.
    const hasPlan = query['plan_id'] !== undefined
    const { planned, redirect, vhost } = await plan(request, hasPlan)
    if (hasPlan) await checkPlanId(planned, query['plan_id'])
    const started = imports.start({
      plan: planned,
      user: request.user.name,
      address: clientAddressOf(request.raw, api.settings),
      vhost,
    })
    if (query['background'] === 'true') {
      // Most imports take no longer than this, and then one request is enough.
      await Promise.race([started.end, setTimeout(backgroundMs, undefined, { ref: false })])
      return reply.code(started.isRunning ? 202 : 200).send(started.toJson())
    }
    await started.end
    if (started.error !== undefined) throw started.error
    return redirect === undefined ? answerDone(reply) : reply.redirect(redirect, 303)
  }

  void server.register(async (scope) => {
    // Browsers send files in forms.
    scope.removeAllContentTypeParsers()
    scope.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) =>
      done(null, body),
    )
    scope.post('/api/definitions/plan', administrator, (request, reply) => {
      // The same path imports into a vhost of that name.
      if (!api.topology.vhosts.has('plan')) return answerPlan(request, reply)
      throw badRequest("there is a vhost 'plan': ask for /api/definitions?plan=true")
    })
    for (const path of ['/api/definitions', '/api/all-configuration', '/api/definitions/:vhost']) {
      scope.get(path, administrator, exportTo)
      scope.post(path, administrator, importFrom)
    }
  })
}

function exportHandler(
  api: Api,
): (request: FastifyRequest, reply: FastifyReply) => Promise<FastifyReply> {
  const startId = randomUUID()
  return async (request, reply) => {
    const vhost = vhostOf(api, request, badRequest)
    const { columns, download, secrets } = queryOf(request)
    if (download !== undefined) {
      if (!fileName.test(String(download))) throw badRequest('download is not a file name')
      reply.header('content-disposition', `attachment; filename=${download}`)
    }
    const hasSecrets = booleanOf(secrets, true, 'secrets')
    const part = `${vhost?.id ?? 'node'}-${encodeURIComponent(String(columns))}-${hasSecrets}`
    const tag = `"${startId}-${api.topology.version}-${part}"`
    reply.header('etag', tag)
    if (request.headers['if-none-match'] === tag) return reply.code(304).send()
    const fields = { has: (field: string) => isExported(field, columns, hasSecrets) }
    const declared = await inTurns(declaredOn(api, vhost))
    const definitions = hasSecrets ? declared : redacted(declared)
    const [only] = vhost === undefined ? [] : definitions.vhosts
    const text =
      only === undefined
        ? writeNodeDefinitions(definitions, originOf(api), fields)
        : writeVhostDefinitions(definitions, originOf(api), only, fields)
    return reply.type('application/json').send(Readable.from(textInTurns(text)))
  }
}

/** Imports that are under way, and how the last ones have ended. */
function addImportRoutes(server: FastifyInstance, imports: Imports): void {
  const administrator = { config: { access: 'administrator' } } as const
  const importOf = (request: FastifyRequest): Import => {
    const found = imports.get(Number(paramsOf(request)['id']))
    if (found === undefined) throw notFound()
    return found
  }
  server.get('/api/imports', administrator, (_request, reply) =>
    reply.send(imports.list().map((each) => each.toJson())),
  )
  server.get('/api/imports/:id', administrator, (request, reply) =>
    reply.send(importOf(request).toJson()),
  )
  server.delete('/api/imports/:id', administrator, async (request, reply) => {
    const ended = importOf(request)
    ended.cancel(`user '${request.user.name}' has ended it`)
    await ended.end
    return reply.send(ended.toJson())
  })
}

/** The vhost that the path names; undefined: it names none. `missing` makes the error if it is not there. */
function vhostOf(
  api: Api,
  request: FastifyRequest,
  missing: (reason: string) => ApiError,
): VhostRecord | undefined {
  const name = paramsOf(request)['vhost']
  if (name === undefined) return undefined
  const vhost = api.topology.vhosts.get(name)
  if (vhost === undefined) throw missing(`there is no virtual host '${name}'`)
  return vhost
}

/**
 * Without secrets, the lists about users are left out. An import of users without passwords would lock them out, and
 * pruning by an empty list would delete them.
 */
function isExported(field: string, columns: unknown, hasSecrets: boolean): boolean {
  if (!hasSecrets && ['users', 'permissions', 'topic_permissions'].includes(field)) return false
  return columns === undefined || String(columns).split(',').includes(field)
}

function redacted(definitions: Definitions): Definitions {
  const parameters = definitions.parameters.map((each) => ({
    ...each,
    value: withoutSecrets(each.value),
  }))
  return { ...definitions, parameters }
}

function originOf({ host, topology }: Api): FileOrigin {
  const config = host.settings as Config
  return {
    rabbitmqVersion: config['product.version'],
    productName: config['product.name'],
    productVersion: config['product.version'],
    clusterName: String(topology.globalParameters.get('cluster_name') ?? config.cluster_name),
  }
}
