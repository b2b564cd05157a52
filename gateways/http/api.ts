// What the endpoints have in common: who asks, what is declared, and the ways to change it.

import type { FastifyReply, FastifyRequest } from 'fastify'
import type { CommandName, CommandOf, CommandReplies } from '../../shared/bus/commands.ts'
import type { Config } from '../../shared/config/schema.ts'
import type { Refusal } from '../../shared/errors.ts'
import type { Principal } from '../../shared/topology/permissions.ts'
import {
  checkAccess,
  checkTopicAccess,
  hasTopicPermissions,
  permissionFor,
} from '../../shared/topology/permissions.ts'
import type { ExchangeRecord, VhostRecord } from '../../shared/topology/records.ts'
import type {
  Permission,
  Access as ResourceAccess,
  ResourceKind,
} from '../../shared/topology/rights.ts'
import { rightsOf } from '../../shared/topology/rights.ts'
import type { Topology } from '../../shared/topology/topology.ts'
import type { HttpHost } from '../host/http/http-app.ts'
import type { MqttState } from '../host/mqtt-state.ts'
import type { Access, ApiUser } from './access.ts'
import { hasAccess, readsVhost, visibleVhost, visibleVhosts } from './access.ts'
import { actingUser } from './acting-user.ts'
import { noSuch, notAuthorised, notFound, refusedError } from './api-error.ts'
import { BusSession } from './bus-session.ts'
import type { Catalog } from './catalog.ts'
import { ClientHistories } from './clients/client-histories.ts'
import { ClientLists } from './clients/client-lists.ts'
import { Rates } from './clients/rates.ts'
import type { ListSource } from './lists/list.ts'
import { answerList, joinLists } from './lists/list.ts'
import { readListQuery } from './lists/list-query.ts'
import { LocalToken } from './local-token.ts'
import type { LoginTokens } from './login-tokens.ts'
import { tokensFor } from './login-tokens.ts'
import { RequestMemory } from './request-memory.ts'
import type { Statistics } from './statistics/statistics.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /** What the endpoint asks of its user; undefined: a login is not needed. */
    readonly access?: Access
    /** Whether its bodies are forms, and not JSON. */
    readonly takesForm?: boolean
    /** Whether it takes a body without a login, and limits its size itself. */
    readonly readsOwnBody?: boolean
    /** Whether a GET collects connections, channels or consumers, of which there may be very many. */
    readonly listsClients?: boolean
    /** Whether it only refuses methods that its path does not have. */
    readonly isRefusal?: boolean
  }
  interface FastifyRequest {
    user: ApiUser
  }
}

export type Query = Readonly<Record<string, unknown>>

/** The parts of a path, by their names in the route. */
export type Params = Readonly<Record<string, string>>

export class Api {
  readonly host: HttpHost
  readonly catalog: Catalog
  readonly statistics: Statistics
  readonly clients: ClientLists
  /** How fast the counters of clients grow. */
  readonly rates: Rates
  readonly clientHistories: ClientHistories
  readonly localToken: LocalToken
  readonly loginTokens: LoginTokens
  readonly memory: RequestMemory = new RequestMemory()
  /** The code of MQTT is loaded when somebody first asks for what it has stored. */
  readonly loadMqtt: () => Promise<MqttState>

  constructor(
    host: HttpHost,
    catalog: Catalog,
    statistics: Statistics,
    loadMqtt: () => Promise<MqttState>,
  ) {
    this.loadMqtt = loadMqtt
    this.host = host
    this.catalog = catalog
    this.statistics = statistics
    this.clients = new ClientLists(host)
    this.rates = new Rates(host.now())
    this.clientHistories = new ClientHistories(host)
    this.localToken = new LocalToken(host)
    this.loginTokens = tokensFor(this.settings)
  }

  get settings(): Config {
    return this.host.settings as Config
  }

  get topology(): Topology {
    return this.catalog.topology
  }

  /** Carries out an operator's command. Throws an ApiError if it is refused. */
  command<K extends CommandName>(command: CommandOf<K>): Promise<CommandReplies[K]> {
    return new Promise((resolve, reject) => {
      this.host.port.command<K>(
        command,
        (answer) => {
          if (answer.error === undefined) resolve(answer as CommandReplies[K])
          else reject(refusedError(answer.error))
        },
        actingUser(),
      )
      this.host.flushSoon()
    })
  }

  /**
   * Does something in the vhost that the path names, with the permissions of the user who asks.
   * Throws an ApiError if the user may not enter it.
   */
  inVhost<T>(
    request: FastifyRequest,
    work: (session: BusSession, vhost: VhostRecord) => Promise<T>,
  ): Promise<T> {
    const vhost = this.openVhostOf(request)
    return BusSession.use(this.host, request.user, vhost.name, (session) => work(session, vhost))
  }

  /** What the user who asks may do with a queue or exchange, so that a page need not offer the rest. */
  async permissionsFor(
    request: FastifyRequest,
    kind: ResourceKind,
    { name, vhost }: { readonly name: string; readonly vhost: VhostRecord },
  ): Promise<Readonly<Record<ResourceAccess, boolean>>> {
    const mayDo = async (access: ResourceAccess): Promise<boolean> =>
      (await this.refusalOf(request.user, vhost.name, kind, name, access)) === undefined
    return {
      configure: await mayDo('configure'),
      write: await mayDo('write'),
      read: await mayDo('read'),
    }
  }

  /** Throws a 401 unless the user who asks has that access to a queue or exchange of the path's vhost. */
  async checkAccess(
    request: FastifyRequest,
    kind: ResourceKind,
    name: string,
    access: ResourceAccess,
  ): Promise<void> {
    const vhost = this.openVhostOf(request)
    const refusal = await this.refusalOf(request.user, vhost.name, kind, name, access)
    if (refusal !== undefined) throw refusedError(refusal)
  }

  /** As `checkAccess`, for messages of an exchange with any routing key. Administrators could lift their own limits. */
  async checkEveryKey(
    request: FastifyRequest,
    { name, type, vhost }: ExchangeRecord,
    access: ResourceAccess,
  ): Promise<void> {
    await this.checkAccess(request, 'exchange', name, access)
    const { user } = request
    if (type !== 'topic' || hasAccess(user, 'administrator')) return
    const who = { user: user.name, rights: user.grant && rightsOf(user.grant) }
    if (hasTopicPermissions(this.topology.users, who, vhost.name, name, access))
      throw notAuthorised(`User is limited by topic permissions on exchange '${name}'`)
  }

  /** As `checkAccess`, for messages of an exchange with this routing key. */
  async checkKey(
    request: FastifyRequest,
    { name, type, vhost }: ExchangeRecord,
    key: string,
    access: 'read' | 'write',
  ): Promise<void> {
    await this.checkAccess(request, 'exchange', name, access)
    if (type !== 'topic') return
    const who = await principalFor(request.user, vhost.name, { kind: 'topic', name, access, key })
    const refusal = checkTopicAccess(this.topology.users, who, vhost.name, name, key, access)
    if (refusal !== undefined) throw refusedError(refusal)
  }

  /** Why a user does not have that access to a queue or exchange; undefined if they do. */
  async refusalOf(
    user: ApiUser,
    vhost: string,
    kind: ResourceKind,
    name: string,
    access: ResourceAccess,
  ): Promise<Refusal | undefined> {
    const who = await principalFor(user, vhost, permissionFor(kind, name, access))
    return checkAccess(this.topology.users, who, vhost, kind, name, access)
  }

  /** An external user with their rights in the vhost that the path names, or else in all. */
  async withGrant(request: FastifyRequest, user: ApiUser): Promise<ApiUser> {
    const { vhost } = paramsOf(request)
    const vhosts = vhost === undefined ? [...this.topology.vhosts.keys()] : [vhost]
    return { ...user, grant: await user.external?.grantFor(vhosts) }
  }

  /** The vhost that the path names, if the user may look at what is declared there. */
  openVhostOf(request: FastifyRequest): VhostRecord {
    const { user } = request
    const name = vhostNameIn(request) as string
    // As in RabbitMQ, the answer does not tell whether another tenant has a vhost of that name.
    if (!readsVhost(this.topology, user, name))
      throw notFound(`user '${user.name}' has no permissions in a virtual host '${name}'`)
    const vhost = this.topology.vhosts.get(name)
    if (vhost !== undefined) return vhost
    throw ['PUT', 'POST'].includes(request.method) ? noSuch('virtual host', name) : notFound()
  }

  /** The vhost that the path names, or all that are open to the user if it names none. */
  openVhostsOf(request: FastifyRequest): readonly VhostRecord[] {
    if (vhostNameIn(request) !== undefined) return [this.openVhostOf(request)]
    const { catalog, topology } = this
    return catalog
      .inOrder(topology.vhosts)
      .filter(({ name }) => readsVhost(topology, request.user, name))
  }

  /** One list of what `listOf` gives for each of these vhosts. */
  listOfOpen<T>(
    request: FastifyRequest,
    listOf: (vhost: VhostRecord) => readonly T[],
  ): readonly T[] {
    return joinLists(this.openVhostsOf(request).map(listOf))
  }

  /** The vhost that the path names, if the user may see it; else a 404 is thrown. */
  vhostOf(request: FastifyRequest): VhostRecord {
    return visibleVhost(this.topology, request.user, vhostNameIn(request) as string)
  }

  /** The vhost that the path names, or all that the user may see if it names none. */
  vhostsOf(request: FastifyRequest): readonly VhostRecord[] {
    return vhostNameIn(request) === undefined
      ? visibleVhosts(this.topology, request.user)
      : [this.vhostOf(request)]
  }
}

/** The user with their rights, which have the answer of their backend about that permission. */
async function principalFor(
  { external, grant, name: user }: ApiUser,
  vhost: string,
  permission: Permission,
): Promise<Principal> {
  const rights = grant && rightsOf(grant)
  if (rights?.answers !== undefined && external !== undefined)
    rights.answers.add([permission], await external.allows(vhost, [permission]))
  return { user, rights }
}

/** The vhost that a request is about: by its path, or as the management page chooses one for all lists. */
function vhostNameIn(request: FastifyRequest): string | undefined {
  const { vhost } = paramsOf(request)
  const header = request.headers['x-vhost']
  return vhost ?? (typeof header === 'string' && header !== '' ? header : undefined)
}

export function paramsOf(request: FastifyRequest): Params {
  return request.params as Params
}

export function queryOf(request: FastifyRequest): Query {
  return request.query as Query
}

/** The body of a request as an object: an empty one where there is none. */
export function bodyOf(request: FastifyRequest): Query {
  return (request.body ?? {}) as Query
}

/** Answers with a list as the parameters of the URL ask for it. */
export function listFor<T>(request: FastifyRequest, source: ListSource<T>): unknown {
  return answerList(source, readListQuery(queryOf(request)))
}

/** The same for a list that RabbitMQ always gives as a whole, even if a page is asked for. */
export function wholeListFor<T>(request: FastifyRequest, source: ListSource<T>): unknown {
  const { page: _, ...query } = queryOf(request)
  return answerList(source, readListQuery(query))
}

/** Answers a PUT: 201 if something new is there now, 204 if it was there before. */
export function answerPut(reply: FastifyReply, isNew: boolean): FastifyReply {
  return reply.code(isNew ? 201 : 204).send()
}

/** Answers a request after which there is nothing to tell. */
export function answerDone(reply: FastifyReply): FastifyReply {
  return reply.code(204).send()
}
