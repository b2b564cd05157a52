// Channels of AMQP 0-9-1, and consumers of all protocols.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { ChannelFacts, ClientFilter } from '../../host/client-facts.ts'
import type { Api } from '../api.ts'
import { paramsOf, queryOf, wholeListFor } from '../api.ts'
import { notFound } from '../api-error.ts'
import type { Counts, TellHistory } from '../clients/client-histories.ts'
import { answerClients } from '../clients/client-page.ts'
import {
  channelCondition,
  channelName,
  channelToJson,
  messageStatNames,
  messageStats,
} from '../clients/connection-json.ts'
import { consumerToJson, readConsumers } from '../clients/consumers.ts'
import { checkOwner, shownUser, vhostIn } from '../clients/visibility.ts'
import { readSpan } from '../statistics/spans.ts'

export function addChannelRoutes(server: FastifyInstance, api: Api): void {
  const management = { config: { access: 'management', listsClients: true } } as const

  const list = (request: FastifyRequest): Promise<unknown> =>
    listChannels(api, request, { vhost: vhostIn(api, request), user: shownUser(request.user) })
  server.get('/api/channels', management, list)
  server.get('/api/vhosts/:vhost/channels', management, list)

  server.get('/api/channels/:channel', management, async (request) => {
    const channel = await channelOf(api, request)
    const all = await readConsumers(api, { connection: channel.connection })
    const consumers = all.filter(({ channel: number }) => number === channel.number)
    return {
      ...channelToJson(channel, api.rates, api.host.now(), historyFor(api, request, channel)),
      condition: channelCondition(
        channel,
        consumers.map(({ prefetch }) => prefetch),
      ),
      consumer_details: consumers.map((consumer) => consumerToJson(api, consumer)),
    }
  })

  const listConsumers = async (request: FastifyRequest): Promise<unknown> => {
    const own = shownUser(request.user)
    const consumers = await readConsumers(api, { vhost: vhostIn(api, request) })
    return wholeListFor(request, {
      items: consumers.filter(({ user }) => own === undefined || user === own),
      nameOf: ({ tag }) => tag,
      render: (consumer) => consumerToJson(api, consumer),
    })
  }
  server.get('/api/consumers', management, listConsumers)
  server.get('/api/consumers/:vhost', management, listConsumers)
}

/** What the channel has counted before, if the request asks for it by `msg_rates_age` and `msg_rates_incr`. */
function historyFor(
  api: Api,
  request: FastifyRequest,
  channel: ChannelFacts,
): TellHistory | undefined {
  const span = readSpan(queryOf(request), 'msg_rates')
  if (span === undefined) return undefined
  const { connection, counts, number } = channel
  const read = async (): Promise<Counts | undefined> => {
    const channels = await api.clients.read('channel', { connection })
    const found = channels.find((each) => each.number === number)
    return found === undefined ? undefined : messageStats(found.counts)
  }
  const key = `channel ${channelName(channel)}`
  return api.clientHistories.of(key, messageStatNames, messageStats(counts) ?? {}, read, span)
}

/** Answers with the channels that the filter lets through. */
export async function listChannels(
  api: Api,
  request: FastifyRequest,
  filter: ClientFilter,
): Promise<unknown> {
  return answerClients(api, request, filter, {
    kind: 'channel',
    nameOf: channelName,
    foundNameOf: channelName,
    render: (channel) => channelToJson(channel, api.rates, api.host.now()),
  })
}

/** The channel that the path names, as `connection (number)`. */
async function channelOf(api: Api, request: FastifyRequest): Promise<ChannelFacts> {
  const [, connection, number] =
    /^(.*) \((\d+)\)$/.exec(paramsOf(request)['channel'] as string) ?? []
  if (connection === undefined) throw notFound()
  const channels = await api.clients.read('channel', { connection })
  const found = channels.find((channel) => channel.number === Number(number))
  if (found === undefined) throw notFound()
  checkOwner(request.user, found.user, 'monitoring')
  return found
}
