// The retained messages of MQTT, as a list and as a tree of topics.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { Refusal } from '../../../shared/errors.ts'
import { explanationOf } from '../../../shared/errors.ts'
import { mapGradually } from '../../../shared/gradual.ts'
import type { VhostRecord } from '../../../shared/topology/records.ts'
import { inTurns } from '../../../shared/turns.ts'
import type {
  RetainedFacts,
  RetainedMessages,
  RetainedSummary,
  WholeRetained,
} from '../../host/mqtt-state.ts'
import type { Api } from '../api.ts'
import { answerDone, paramsOf, queryOf } from '../api.ts'
import { badRequest, notAuthorised, notFound } from '../api-error.ts'
import type { Json } from '../lists/list.ts'
import { joinLists } from '../lists/list.ts'
import type { ListQuery } from '../lists/list-query.ts'
import { readListQuery } from '../lists/list-query.ts'
import { objectFor } from '../lists/object.ts'
import { propertiesToJson } from '../messages/properties-json.ts'
import { answerDetailed } from '../mqtt/detailed-list.ts'
import { MqttAccess } from '../mqtt/mqtt-access.ts'
import { gather, NameLists } from '../mqtt/name-lists.ts'
import { payloadHeadToJson } from '../mqtt/payload.ts'
import type { TopicRow } from '../mqtt/topic-tree.ts'
import { loneRow, treeRows } from '../mqtt/topic-tree.ts'
import { hasChanged, meansVersion } from '../mqtt/versions.ts'

const management = { config: { access: 'management', listsClients: true } } as const
const listedPayloadBytes = 256
const shownPayloadBytes = 64 * 1024

interface Listed extends RetainedSummary {
  readonly vhost: VhostRecord
}

export function addMqttRetainedRoutes(server: FastifyInstance, api: Api): void {
  const names = new NameLists<Listed>(() => api.host.now())
  for (const path of ['', '/:vhost']) {
    server.get(`/api/mqtt/retained${path}`, management, (request) =>
      listMessages(api, request, names),
    )
    server.get(`/api/mqtt/topics${path}`, management, (request) => listTopics(api, request, names))
  }

  server.get('/api/mqtt/retained/:vhost/:topic', management, async (request) => {
    const { access, message, retained, topic } = await messageOf(api, request)
    return objectFor(request, {
      topic,
      vhost: access.vhost.name,
      ...messageToJson(message, truncateOf(request)),
      properties: propertiesToJson(message.properties),
      version: message.version,
      permissions: { delete: (await refusalToDelete(access, retained, topic)) === undefined },
    })
  })

  server.delete('/api/mqtt/retained/:vhost/:topic', management, async (request, reply) => {
    const { access, message, retained, topic } = await messageOf(api, request)
    const { vhost } = access
    throwRefusal(await refusalToDelete(access, retained, topic))
    const replaced = hasChanged('The topic has another retained message by now.')
    if (!meansVersion(request, message.version)) throw replaced
    const isMeantAny = queryOf(request)['version'] === undefined
    await retained.remove(vhost, topic, isMeantAny ? undefined : message.version)
    if (!isMeantAny && (await retained.preview(vhost, topic, 0)) !== undefined) throw replaced
    names.drop(vhost, (each) => each.topic === topic)
    return answerDone(reply)
  })
}

async function listMessages(
  api: Api,
  request: FastifyRequest,
  names: NameLists<Listed>,
): Promise<unknown> {
  const query = readListQuery(queryOf(request))
  const { retained } = await api.loadMqtt()
  const keys = new Map<string, (message: Listed) => unknown>([
    ['topic', ({ topic }) => topic],
    ['vhost', ({ vhost }) => vhost.name],
    ['stored_bytes', ({ storedBytes }) => storedBytes],
  ])
  const readOne = async ({ storedBytes, topic, vhost }: Listed): Promise<Json[]> => {
    const message = await retained.preview(vhost, topic, listedPayloadBytes)
    if (message === undefined) return []
    return [
      {
        topic,
        vhost: vhost.name,
        stored_bytes: storedBytes,
        ...messageToJson(message, listedPayloadBytes),
      },
    ]
  }
  return answerDetailed(
    {
      items: joinLists(await readableByVhost(api, request, query, names)),
      nameOf: ({ topic }) => topic,
      keyOf: (field) => keys.get(field),
      read: async (items) => (await Promise.all(items.map(readOne))).flat(),
    },
    query,
  )
}

async function listTopics(
  api: Api,
  request: FastifyRequest,
  names: NameLists<Listed>,
): Promise<unknown> {
  const query = { ...readListQuery(queryOf(request)), sort: undefined, isReversed: false }
  const { retained } = await api.loadMqtt()
  const open = new Set([queryOf(request)['open'] ?? []].flat().map(String))
  const isSearch = (query.name ?? query.search) !== undefined
  const lists: (readonly (readonly [VhostRecord, TopicRow])[])[] = []
  for (const messages of await readableByVhost(api, request, query, names)) {
    const vhost = messages[0]?.vhost
    if (vhost === undefined) continue
    const rows = await inTurns<readonly TopicRow[]>(
      isSearch ? mapGradually(messages, loneRow) : treeRows(messages, open),
    )
    lists.push(rows.map((row) => [vhost, row]))
  }
  const readOne = async ([vhost, row]: readonly [VhostRecord, TopicRow]): Promise<Json> => {
    const { below, depth, hasMessage, isOpen, storedBytes, topic } = row
    const message = hasMessage
      ? await retained.preview(vhost, topic, listedPayloadBytes)
      : undefined
    return {
      topic,
      vhost: vhost.name,
      depth,
      open: isOpen,
      messages_below: below,
      stored_bytes: storedBytes,
      message: message === undefined ? null : messageToJson(message, listedPayloadBytes),
    }
  }
  return answerDetailed(
    {
      items: joinLists(lists),
      nameOf: ([, { topic }]) => topic,
      read: (items) => Promise.all(items.map(readOne)),
    },
    query,
  )
}

/** The messages that the user may read. Nothing tells of the others, not even a count. */
async function readableByVhost(
  api: Api,
  request: FastifyRequest,
  query: ListQuery,
  names: NameLists<Listed>,
): Promise<(readonly Listed[])[]> {
  const { retained } = await api.loadMqtt()
  const lists: (readonly Listed[])[] = []
  for (const vhost of api.openVhostsOf(request)) {
    const access = new MqttAccess(api, request.user, vhost)
    const refusal = await access.refusalOf([access.onExchange('read')])
    if (paramsOf(request)['vhost'] !== undefined) throwRefusal(refusal)
    if (refusal !== undefined) continue
    const all = await names.of(vhost, query.page !== undefined, async () => {
      const found = await gather(retained.list(vhost), ({ topic }) => topic)
      return found.map(({ storedBytes, topic }) => ({ topic, storedBytes, vhost }))
    })
    if (!access.isLimitedByTopics) lists.push(all)
    else {
      const asked = access.worthAsking(all, ({ topic }) => topic, query)
      lists.push(await access.permitted(asked, ({ topic }) => access.toRead(topic)))
    }
  }
  return lists
}

interface Found {
  readonly retained: RetainedMessages
  readonly access: MqttAccess
  readonly topic: string
  readonly message: WholeRetained
}

/** The message that the path names. Who may not read the topic is not told whether it has one. */
async function messageOf(api: Api, request: FastifyRequest): Promise<Found> {
  const access = new MqttAccess(api, request.user, api.openVhostOf(request))
  const topic = paramsOf(request)['topic'] as string
  throwRefusal(await access.refusalOf(access.toRead(topic)))
  const { retained } = await api.loadMqtt()
  const message = await retained.read(access.vhost, topic)
  if (message === undefined) throw notFound(`The topic '${topic}' has no retained message.`)
  return { retained, access, topic, message }
}

/** A client deletes a retained message by publishing an empty one. */
function refusalToDelete(
  access: MqttAccess,
  retained: RetainedMessages,
  topic: string,
): Promise<Refusal | undefined> {
  const keys = retained.keysToWrite(topic).map((key) => access.onKey(key, 'write'))
  return access.refusalOf([access.onExchange('write'), ...keys])
}

function throwRefusal(refusal: Refusal | undefined): void {
  if (refusal !== undefined) throw notAuthorised(explanationOf(refusal))
}

function truncateOf(request: FastifyRequest): number {
  const { truncate = shownPayloadBytes } = queryOf(request)
  if (!/^\d+$/.test(String(truncate)))
    throw badRequest(`truncate is a number of bytes, not '${truncate}'.`)
  return Number(truncate)
}

function messageToJson(
  { expiresAt, payload, payloadBytes, qos }: RetainedFacts,
  bytesMax: number,
): Json {
  return {
    qos,
    expires_at: expiresAt === 0 ? null : expiresAt,
    ...payloadHeadToJson(payload, payloadBytes, bytesMax),
  }
}
