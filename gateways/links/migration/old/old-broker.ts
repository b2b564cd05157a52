// The HTTP API of the broker that a migration comes from. The API of this node uses it too, to plan one.

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Config } from '../../../../shared/config/schema.ts'
import type { ReadDefinitions } from '../../../../shared/definitions/reader.ts'
import { readDefinitions } from '../../../../shared/definitions/reader.ts'
import type { OldAddress } from '../../../../shared/links/migration.ts'
import { migrationTag } from '../../../../shared/links/migration.ts'
import { systemExchanges } from '../../../../shared/topology/system-exchanges.ts'
import { createTlsAgent } from '../../../host/tls/outgoing-tls.ts'
import { explainSocketError, tlsOptionsOf } from '../../ends/dial.ts'
import { guardedLookup } from '../../ends/egress.ts'
import type { RowHost } from '../../runtime/stored-row.ts'
import { StoredRow } from '../../runtime/stored-row.ts'

type Table = Readonly<Record<string, unknown>>

export interface OldQueue {
  readonly vhost: string
  readonly name: string
  readonly type?: string
  readonly durable?: boolean
  readonly exclusive?: boolean
  readonly auto_delete?: boolean
  /** The counts lag by some seconds, and a new queue has none. */
  readonly messages?: number
  readonly message_bytes?: number
  readonly consumers?: number
  readonly arguments?: Table
  /** Only if it was asked for. */
  readonly effective_policy_definition?: Table
}

/** These fields are LavinMQ's. */
interface ListedQueue extends OldQueue {
  readonly total_bytes?: number
  readonly internal?: boolean
}

interface OldExchange {
  readonly name: string
  readonly type: string
  readonly arguments?: Table
  readonly policy?: string | null
  readonly messages_delayed?: number
}

export interface OldClient {
  readonly vhost: string
  readonly name: string
  readonly user: string
  readonly protocol?: string
  readonly peer_host?: string
  readonly client_properties?: Table
  readonly client_id?: string
  readonly user_provided_name?: string
}

/** The type of the queues that LavinMQ lists for its MQTT sessions. */
export const lavinmqSession = 'mqtt'

const queueColumns =
  'vhost,name,type,durable,exclusive,auto_delete,messages,message_bytes,consumers,arguments,total_bytes,internal'
const clientColumns =
  'vhost,name,user,protocol,peer_host,client_properties,client_id,user_provided_name'
/** An export of very many definitions takes a broker that long. */
const silenceMsMax = 120_000
const connectMsMax = 10_000

export class OldBrokerError extends Error {
  override readonly name = 'OldBrokerError'
  /** Undefined: it has not answered. */
  readonly status: number | undefined

  constructor(message: string, status?: number) {
    super(message)
    this.status = status
  }
}

export class OldBroker {
  readonly user: string
  readonly password: string
  private readonly url: URL
  private readonly settings: Config

  constructor({ url, user }: Pick<OldAddress, 'url' | 'user'>, password: string, settings: Config) {
    this.url = new URL(url)
    this.user = user
    this.password = password
    this.settings = settings
  }

  /** `path` is what follows `/api`. Rejects with OldBrokerError. */
  async get<T>(path: string): Promise<T> {
    const body = await this.ask('GET', path)
    try {
      return JSON.parse(body)
    } catch {
      throw new OldBrokerError(
        `${this.url.origin} is no management API: its answer is not JSON`,
        200,
      )
    }
  }

  /** Undefined if it has no such thing. */
  find<T>(path: string): Promise<T | undefined> {
    return this.get<T>(path).catch(unlessMissing)
  }

  async put(path: string, body: object): Promise<void> {
    await this.ask('PUT', path, body)
  }

  async delete(path: string): Promise<void> {
    await this.ask('DELETE', path).catch(unlessMissing)
  }

  /** Those of all vhosts and users, or of one vhost. */
  async definitions(vhost?: string): Promise<ReadDefinitions> {
    const file = await this.get(vhost === undefined ? '/definitions' : pathOf('definitions', vhost))
    return readDefinitions(file, vhost, systemExchanges(this.settings))
  }

  async queues(vhost: string, moreColumns: readonly string[] = []): Promise<OldQueue[]> {
    return (await this.allQueues(vhost, moreColumns))
      .filter(({ internal, name }) => internal !== true && !name.startsWith(migrationTag))
      .map(inRabbitmqsTerms)
  }

  /** The messages that its exchanges delay. Nobody can read them before their time. */
  async delayedMessages(vhost: string): Promise<number> {
    return (await this.delayingExchanges(vhost)).reduce((sum, { messages }) => sum + messages, 0)
  }

  async delayingExchanges(vhost: string): Promise<{ name: string; messages: number }[]> {
    const exchanges = await this.get<OldExchange[]>(pathOf('exchanges', vhost))
    const policies = await this.get<{ name: string; definition: Table }[]>(
      pathOf('policies', vhost),
    )
    const isDelaying = ({ arguments: table, policy, type }: OldExchange): boolean =>
      type === 'x-delayed-message' ||
      table?.['x-delayed-exchange'] === true ||
      policies.some(
        ({ definition, name }) => name === policy && definition['delayed-message'] === true,
      )
    const found = []
    for (const { messages_delayed: told, name } of exchanges.filter(isDelaying))
      found.push({ name, messages: told ?? (await this.delayedBy(vhost, name)) })
    return found
  }

  /** The connections of the migration are no clients, nor are those of the shovels and upstreams that move. */
  async clients(vhosts: readonly string[]): Promise<OldClient[]> {
    const all = await this.get<OldClient[]>(`/connections?columns=${clientColumns}`)
    const clients = all.filter((each) => vhosts.includes(each.vhost) && !this.isOwn(each))
    if (clients.every((each) => linkNameOf(each) === undefined)) return clients
    // The links of other brokers look the same, and have to be switched as any client.
    const links = await this.get<{ vhost: string; name: string }[]>('/parameters')
    const moving = links.filter(({ vhost }) => vhosts.includes(vhost))
    return clients.filter((each) => !moving.some(({ name }) => name === linkNameOf(each)))
  }

  private isOwn(client: OldClient): boolean {
    // Without its statistics, RabbitMQ tells no more of a connection than its user.
    if (client.protocol === undefined) return client.user === this.user
    return (
      client.protocol.startsWith('Direct') || givenNameOf(client)?.startsWith(migrationTag) === true
    )
  }

  private allQueues(vhost: string, moreColumns: readonly string[]): Promise<ListedQueue[]> {
    return this.get(`${pathOf('queues', vhost)}?columns=${[queueColumns, ...moreColumns]}`)
  }

  /** Only RabbitMQ tells it with the exchange. Warren has a list of them, and LavinMQ a queue. */
  private async delayedBy(vhost: string, exchange: string): Promise<number> {
    const list = `${pathOf('exchanges', vhost, exchange)}/delayed?limit=0`
    const count = (await this.find<{ count: number }>(list))?.count
    if (count !== undefined) return count
    const names = [`amq.delayed-${exchange}`, `amq.delayed.${exchange}`]
    return (await this.allQueues(vhost, [])).find(({ name }) => names.includes(name))?.messages ?? 0
  }

  private async ask(method: string, path: string, json?: object): Promise<string> {
    const { origin } = this.url
    let status: number | undefined
    let body: string
    try {
      const response = await this.open(method, path, json)
      status = response.statusCode
      body = await text(response)
    } catch (error) {
      throw new OldBrokerError(`cannot reach ${origin}: ${explainHttpError(error)}`)
    }
    if (status === 200 || status === 201 || status === 204) return body
    const problem =
      status === 401
        ? `refuses user '${this.user}': the password is wrong, or it is no administrator who may log in from here`
        : `has answered ${status} to ${method} /api${path}`
    throw new OldBrokerError(`${origin} ${problem}`, status)
  }

  private async open(method: string, path: string, json?: object): Promise<IncomingMessage> {
    const { hostname, pathname, port, protocol, searchParams: query } = this.url
    const host = hostname.replace(/^\[|\]$/g, '')
    const allowed = this.settings['links.allowed_addresses']
    const lookup = guardedLookup({ host, deniesLoopback: false }, allowed)
    const agent =
      protocol === 'https:'
        ? createTlsAgent({ lookup, ...(await tlsOptionsOf({ host, query })) })
        : new Agent({ lookup })
    const sent = request({
      method,
      protocol,
      host,
      port,
      path: `${pathname.replace(/\/$/, '')}/api${path}`,
      auth: `${this.user}:${this.password}`,
      headers: json === undefined ? {} : { 'content-type': 'application/json' },
      agent,
      timeout: silenceMsMax,
    })
    // A host that drops packets would otherwise be waited for as long.
    sent.on('socket', (socket) => {
      socket.setTimeout(connectMsMax).once('connect', () => socket.setTimeout(silenceMsMax))
    })
    sent.on('timeout', () => sent.destroy(new Error('it does not answer')))
    // An error after the head of the answer ends its body too, and is heard there.
    sent.on('error', () => undefined)
    const [response] = await once(sent.end(json && JSON.stringify(json)), 'response')
    return response
  }
}

/** A stream is copied, and keeps its messages. An exclusive queue goes with its client. */
export function isEmptied({ exclusive, type }: OldQueue): boolean {
  return type !== 'stream' && type !== lavinmqSession && exclusive !== true
}

/** The row of the key-value store that has the password of the old broker while a migration is under way. */
export function passwordRowOf(host: RowHost): StoredRow<{ readonly password: string }> {
  return new StoredRow(host, 'migration', 'password')
}

/** What a client calls itself. */
export function givenNameOf({
  client_properties: properties,
  ...client
}: OldClient): string | undefined {
  const names = [
    properties?.['connection_name'],
    properties?.['client_id'],
    client.client_id,
    client.user_provided_name,
  ]
  return names.find((name): name is string => typeof name === 'string' && name !== '')
}

/** How RabbitMQ, LavinMQ and Warren name the connections of their links. */
const linkNames = [
  /^Shovel (.*?)(?: source| sink)?$/,
  /^Federation link(?: \(upstream: (.*), policy: |(?: cleanup)?: (.*?)\/)/,
  /^(?:shovel|MQTT bridge) '(.*)' in vhost '|^federation link of .* to upstream '(.*)'$/,
]

function linkNameOf(client: OldClient): string | undefined {
  const names = [givenNameOf(client) ?? '', client.name]
  const matches = linkNames.flatMap((pattern) => names.map((name) => pattern.exec(name)))
  return matches.flatMap((match) => match?.slice(1) ?? []).find(Boolean)
}

function inRabbitmqsTerms(queue: ListedQueue): OldQueue {
  if (queue.total_bytes === undefined) return queue
  const type = queue.arguments?.['x-queue-type'] === 'stream' ? 'stream' : 'classic'
  const isSession = queue.name.startsWith('mqtt.')
  return { ...queue, type: isSession ? lavinmqSession : type, message_bytes: queue.total_bytes }
}

function explainHttpError(error: unknown): string {
  const { code = '' } = error as NodeJS.ErrnoException
  if (code.startsWith('HPE_'))
    return 'that port does not speak HTTP; the usual one is 15672, or 15671 with https'
  return explainSocketError(error) + (code === 'ECONNRESET' ? '; does that port want https?' : '')
}

export function pathOf(...segments: readonly string[]): string {
  return segments.map((each) => `/${encodeURIComponent(each)}`).join('')
}

function unlessMissing(error: unknown): undefined {
  if (error instanceof OldBrokerError && error.status === 404) return undefined
  throw error
}
