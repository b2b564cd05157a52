// GET /api/events: tells of everything that is declared, deleted or set, of what clients open and close, and
// of alarms, as it happens, in the form of server-sent events (`curl -N`, or `new EventSource()` in a
// browser). With the parameter `rates`, it also tells each second how fast messages come and go.

import type { ServerResponse } from 'node:http'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { Alarm, NodeWord } from '../../../shared/bus/link.ts'
import { wallNow } from '../../../shared/bus/wall-clock.ts'
import { nodeUser } from '../../../shared/topology/permissions.ts'
import { isSameUser } from '../../../shared/topology/records.ts'
import type { ApiUser } from '../access.ts'
import { hasAccess, readsVhost, seesVhost } from '../access.ts'
import type { Api } from '../api.ts'
import { queryOf } from '../api.ts'
import { authenticate } from '../authentication.ts'
import type { ClientEvent } from '../events/client-events.ts'
import { clientEventOf } from '../events/client-events.ts'
import { LiveRates } from '../events/live-rates.ts'
import { rateSources } from '../events/rate-sources.ts'
import type { TopologyEvent } from '../events/topology-events.ts'
import { eventOf } from '../events/topology-events.ts'
import type { Json } from '../lists/list.ts'

/** Proxies close connections on which nothing is said for a minute or so. */
const silenceMs = 15_000
const alarmLookMs = 500
const ratesMs = 1000
const loginAgainMs = 60_000
/** A reader that is so far behind is disconnected, and may come back. */
const unreadBytesMax = 1024 * 1024
/** What all readers together may leave unread. */
const unreadBytesOfAllMax = 64 * 1024 * 1024

export function addEventRoutes(server: FastifyInstance, api: Api): void {
  const readers = new EventReaders(api)
  server.addHook('onClose', async () => readers.close())
  server.get('/api/events', { config: { access: 'management' } }, async (request, reply) => {
    const { user } = request
    const paths = [queryOf(request)['rates'] ?? []].flat().map(String)
    const rates = new LiveRates(() => api.host.now(), await rateSources(api, user, paths))
    // Rates are about the time from now on.
    await rates.read()
    reply.hijack()
    if (reply.raw.destroyed) return
    reply.raw.writeHead(200, {
      ...(reply.getHeaders() as Record<string, string>),
      'content-type': 'text/event-stream',
    })
    reply.raw.write(': events follow\n\n')
    readers.add(user, reply.raw)
    if (user.name !== nodeUser) repeatLogin(api, request, reply.raw)
    if (paths.length > 0) sendRates(reply.raw, rates)
  })
}

/** Nothing tells that a password or a backend's answer has changed. So the login is repeated, and the stream ends if its user has lost anything. */
function repeatLogin(api: Api, request: FastifyRequest, response: ServerResponse): void {
  const { user } = request
  const check = async (): Promise<void> => {
    const found = await authenticate(api.host, api.loginTokens, request.raw)
    const current = found.external === undefined ? found : await api.withGrant(request, found)
    const { topology } = api
    const hasLostVhost = [...topology.vhosts.keys()].some(
      (vhost) => readsVhost(topology, user, vhost) && !readsVhost(topology, current, vhost),
    )
    if (hasLostVhost || !hasTags(current, user.tags)) response.destroy()
  }
  const timer = setInterval(() => void check().catch(() => response.destroy()), loginAgainMs)
  response.on('close', () => clearInterval(timer))
}

function hasTags(user: Pick<ApiUser, 'tags'> | undefined, tags: readonly string[]): boolean {
  return user !== undefined && tags.every((tag) => user.tags.includes(tag))
}

/** Sends an event `rates` each second, unless the reader is too slow for it. */
function sendRates(response: ServerResponse, rates: LiveRates): void {
  const send = async (): Promise<void> => {
    const read = response.writableNeedDrain ? undefined : await rates.read()
    if (read === undefined || response.closed) return
    response.write(eventText('rates', { timestamp: wallNow(), rates: read }))
  }
  const timer = setInterval(() => void send().catch(() => response.destroy()), ratesMs)
  response.on('close', () => clearInterval(timer))
}

function eventText(name: string, fields: Json): string {
  return `event: ${name}\ndata: ${JSON.stringify(fields)}\n\n`
}

interface Reader extends ApiUser {
  /** The tags that come from the broker's own database; undefined if that has no say about the user. */
  readonly internalTags: readonly string[] | undefined
}

class EventReaders {
  private readonly api: Api
  private readonly readers: Map<ServerResponse, Reader>
  private readonly vhostNames: Map<number, string>
  private timers: readonly NodeJS.Timeout[]
  private alarms: number

  constructor(api: Api) {
    this.api = api
    this.readers = new Map()
    this.vhostNames = new Map()
    this.timers = []
    this.alarms = 0
    api.host.port.onClientsChanged = (changes) => {
      for (const change of changes) this.tellOfClient(clientEventOf(change))
    }
    api.catalog.on('changed', (changes) => {
      if (this.readers.size === 0) return
      const { topology } = api
      for (const { id, name } of topology.vhosts.values()) this.vhostNames.set(id, name)
      for (const change of changes) {
        this.tell(eventOf(topology, change, (id) => this.vhostNames.get(id) ?? ''))
      }
    })
  }

  add(user: ApiUser, response: ServerResponse): void {
    if (this.readers.size === 0) this.start()
    this.readers.set(response, { ...user, internalTags: this.internalTagsOf(user) })
    response.on('close', () => {
      this.readers.delete(response)
      if (this.readers.size === 0) this.stop()
    })
  }

  close(): void {
    for (const response of this.readers.keys()) response.end()
    this.stop()
  }

  private internalTagsOf({ external, grant, name, tags }: ApiUser): Reader['internalTags'] {
    if (grant !== undefined || name === nodeUser) return undefined
    return external === undefined ? tags : (this.api.topology.users.get(name)?.tags ?? tags)
  }

  private start(): void {
    for (const { id, name } of this.api.topology.vhosts.values()) this.vhostNames.set(id, name)
    this.alarms = this.alarmsNow()
    this.watchClients(true)
    this.timers = [
      setInterval(() => this.write(() => true, ': still here\n\n'), silenceMs),
      setInterval(() => this.lookAtAlarms(), alarmLookMs),
      setInterval(() => this.endExpired(), alarmLookMs),
    ]
  }

  private stop(): void {
    if (this.timers.length === 0) return
    for (const timer of this.timers) clearInterval(timer)
    this.timers = []
    this.vhostNames.clear()
    this.watchClients(false)
  }

  private watchClients(isWatching: boolean): void {
    const { host } = this.api
    host.port.notifyAll({ op: 'watchClients', isWatching })
    host.flushSoon()
  }

  private tellOfClient({ fields, name, user }: ClientEvent): void {
    const maySee = (reader: ApiUser): boolean =>
      reader.name === user || hasAccess(reader, 'monitoring')
    this.write(maySee, eventText(name, fields))
  }

  private tell({ fields, name, vhost }: TopologyEvent): void {
    const { topology } = this.api
    const maySee = (user: ApiUser): boolean => {
      if (vhost === undefined) return hasAccess(user, 'administrator')
      // Parameters, such as shovels and webhooks, are listed only for policymakers.
      if (name.startsWith('parameter.'))
        return hasAccess(user, 'policymaker') && readsVhost(topology, user, vhost)
      return (/^(vhost|queue)\./.test(name) ? seesVhost : readsVhost)(topology, user, vhost)
    }
    this.write(maySee, eventText(name, fields))
  }

  /** A stream does not outlive the token, the user or the tags that it was opened with. */
  private endExpired(): void {
    const now = this.api.host.wall()
    for (const [response, { external, incarnation, internalTags, name }] of this.readers) {
      const user = this.api.topology.users.get(name)
      const isRevoked =
        internalTags !== undefined &&
        !(hasTags(user, internalTags) && isSameUser(user, incarnation))
      const hasExpired = external?.expiresAt !== undefined && external.expiresAt <= now
      if (hasExpired || isRevoked) response.destroy()
    }
  }

  private alarmsNow(): number {
    return Atomics.load(this.api.host.port.nodeWords, NodeWord.alarms)
  }

  private lookAtAlarms(): void {
    const now = this.alarmsNow()
    for (const [resource, bit] of Object.entries(Alarm)) {
      if (((now ^ this.alarms) & bit) === 0) continue
      const name = (now & bit) === 0 ? 'alarm.cleared' : 'alarm.set'
      this.write(() => true, eventText(name, { resource }))
    }
    this.alarms = now
  }

  private write(maySee: (user: ApiUser) => boolean, text: string): void {
    const bytes = Buffer.from(text)
    const unreadMax = Math.min(unreadBytesMax, unreadBytesOfAllMax / this.readers.size)
    for (const [response, user] of this.readers) {
      if (response.writableLength > unreadMax) response.destroy()
      else if (maySee(user)) response.write(bytes)
    }
  }
}
