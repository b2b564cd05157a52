// Clients of the stream protocol: their connections, publishers and consumers.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import type {
  ClientFilter,
  OwnerFacts,
  PublisherFacts,
  SubscriptionFacts,
} from '../../host/client-facts.ts'
import type { Api } from '../api.ts'
import { answerDone, listFor, paramsOf, wholeListFor } from '../api.ts'
import { notFound } from '../api-error.ts'
import { searchedTexts } from '../clients/client-page.ts'
import { connectionDetails, connectionToJson } from '../clients/connection-json.ts'
import { activityOf } from '../clients/consumers.ts'
import { checkOwner, inOrder, shownUser, vhostIn } from '../clients/visibility.ts'
import type { Json } from '../lists/list.ts'
import { nodeName } from '../node-name.ts'
import { closeConnections } from './connections.ts'

const management = { config: { access: 'management', listsClients: true } } as const

export function addStreamClientRoutes(server: FastifyInstance, api: Api): void {
  const filterOf = (request: FastifyRequest): ClientFilter => ({
    vhost: vhostIn(api, request),
    user: shownUser(request.user),
  })

  const listConnections = async (request: FastifyRequest): Promise<unknown> => {
    const found = await api.clients.read('connection', filterOf(request))
    const items = found.filter(({ protocol }) => protocol === 'stream')
    return listFor(request, {
      items: inOrder(items, ({ name }) => name),
      nameOf: ({ name }) => name,
      textsOf: (facts) => searchedTexts(facts.name, facts),
      render: (facts) => connectionToJson(facts, api.rates, api.host.now()),
    })
  }
  server.get('/api/stream/connections', management, listConnections)
  server.get('/api/stream/connections/:vhost', management, listConnections)

  const listPublishers = async (
    request: FastifyRequest,
    filter: ClientFilter,
  ): Promise<unknown> => {
    const stream = paramsOf(request)['stream']
    const found = await api.clients.read('publisher', filter)
    return wholeListFor(request, {
      items: found.filter((publisher) => stream === undefined || publisher.stream === stream),
      nameOf: ({ reference }) => reference,
      render: publisherToJson,
    })
  }
  for (const path of ['', '/:vhost', '/:vhost/:stream']) {
    server.get(`/api/stream/publishers${path}`, management, (request) => {
      const stream = paramsOf(request)['stream']
      if (stream !== undefined && !api.vhostOf(request).queues.has(stream)) throw notFound()
      return listPublishers(request, filterOf(request))
    })
  }

  const listConsumers = async (request: FastifyRequest, filter: ClientFilter): Promise<unknown> =>
    wholeListFor(request, {
      items: await api.clients.read('subscription', filter),
      nameOf: ({ stream }) => stream,
      render: subscriptionToJson,
    })
  for (const path of ['', '/:vhost']) {
    server.get(`/api/stream/consumers${path}`, management, (request) =>
      listConsumers(request, filterOf(request)),
    )
  }

  const ofConnection = '/api/stream/connections/:vhost/:connection'
  server.get(ofConnection, management, async (request) => {
    const { connection } = await connectionIn(api, request)
    const [facts] = await api.clients.read('connection', { connection })
    if (facts === undefined) throw notFound()
    return connectionToJson(facts, api.rates, api.host.now())
  })
  server.delete(ofConnection, management, async (request, reply) => {
    const filter = await connectionIn(api, request, 'administrator')
    await closeConnections(api, request, await api.clients.read('connection', filter))
    return answerDone(reply)
  })
  server.get(`${ofConnection}/publishers`, management, async (request) =>
    listPublishers(request, await connectionIn(api, request)),
  )
  server.get(`${ofConnection}/consumers`, management, async (request) =>
    listConsumers(request, await connectionIn(api, request)),
  )
}

/** The stream connection that the path names, as a filter for what it has open. */
async function connectionIn(
  api: Api,
  request: FastifyRequest,
  access: 'monitoring' | 'administrator' = 'monitoring',
): Promise<ClientFilter> {
  const vhost = vhostIn(api, request)
  const connection = paramsOf(request)['connection']
  const [found] = await api.clients.read('connection', { vhost, connection })
  if (found?.protocol !== 'stream') throw notFound()
  checkOwner(request.user, found.user, access)
  return { vhost, connection }
}

function publisherToJson(publisher: PublisherFacts): Json {
  return {
    connection_details: detailsOf(publisher),
    queue: { name: publisher.stream, vhost: publisher.vhost },
    publisher_id: publisher.id,
    reference: publisher.reference,
    published: publisher.published,
    confirmed: publisher.confirmed,
    errored: publisher.refused,
  }
}

function subscriptionToJson(subscription: SubscriptionFacts): Json {
  return {
    connection_details: detailsOf(subscription),
    queue: { name: subscription.stream, vhost: subscription.vhost },
    subscription_id: subscription.id,
    credits: subscription.credit,
    consumed: subscription.consumed,
    offset: subscription.offset,
    offset_lag: subscription.lag,
    active: subscription.active,
    activity_status: activityOf(subscription),
    properties: subscription.properties,
  }
}

function detailsOf(owner: OwnerFacts): Json {
  return { ...connectionDetails(owner), user: owner.user, node: owner.node ?? nodeName }
}
