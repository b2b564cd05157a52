// All endpoints. Paths, methods, status codes and fields are RabbitMQ's.

import type { FastifyInstance } from 'fastify'
import type { Api } from '../api.ts'
import { listRoutes } from '../openapi/routes.ts'
import { addAdministrationRoutes } from './administration.ts'
import { addBindingRoutes } from './bindings.ts'
import { addChannelRoutes } from './channels.ts'
import { addConnectionRoutes } from './connections.ts'
import { addDefinitionRoutes } from './definitions.ts'
import { addDelayedMessageRoutes } from './delayed-messages.ts'
import { addEventRoutes } from './events.ts'
import { addExchangeRoutes } from './exchanges.ts'
import { addLinkRoutes } from './links.ts'
import { addMessageRoutes } from './messages.ts'
import { addMigrationRoutes } from './migration.ts'
import { addMqttRetainedRoutes } from './mqtt-retained.ts'
import { addMqttSessionRoutes } from './mqtt-sessions.ts'
import { addOverviewRoutes } from './overview.ts'
import { addPasswordRoutes } from './passwords.ts'
import { addProblemRoutes } from './problems.ts'
import { addPublisherRoutes } from './publishers.ts'
import { addQueueAlterationRoutes } from './queue-alteration.ts'
import { addQueueControlRoutes } from './queue-control.ts'
import { addQueueRoutes } from './queues.ts'
import { addReferenceRoutes } from './reference.ts'
import { addReplicaRoutes } from './replicas.ts'
import { addRoutingRoutes } from './routing.ts'
import { addSingleSignOnRoutes } from './single-sign-on.ts'
import { addStreamClientRoutes } from './stream-clients.ts'
import { addStreamContentRoutes } from './stream-contents.ts'
import { addStreamRoutes } from './streams.ts'
import { addTraceRoutes } from './traces.ts'
import { addUserRoutes } from './users.ts'
import { addVhostRoutes } from './vhosts.ts'

export function addRoutes(server: FastifyInstance, api: Api): void {
  const routes = listRoutes(server)
  addAdministrationRoutes(server, api)
  addOverviewRoutes(server, api)
  addVhostRoutes(server, api)
  addUserRoutes(server, api)
  addPasswordRoutes(server, api)
  addSingleSignOnRoutes(server, api)
  addQueueRoutes(server, api)
  addQueueAlterationRoutes(server, api)
  addReplicaRoutes(server, api)
  addExchangeRoutes(server, api)
  addBindingRoutes(server, api)
  addMessageRoutes(server, api)
  addRoutingRoutes(server, api)
  addQueueControlRoutes(server, api)
  addPublisherRoutes(server, api)
  addDelayedMessageRoutes(server, api)
  addStreamRoutes(server, api)
  addStreamContentRoutes(server, api)
  addConnectionRoutes(server, api)
  addChannelRoutes(server, api)
  addStreamClientRoutes(server, api)
  addMqttSessionRoutes(server, api)
  addMqttRetainedRoutes(server, api)
  addDefinitionRoutes(server, api)
  addLinkRoutes(server, api)
  addMigrationRoutes(server, api)
  addEventRoutes(server, api)
  addProblemRoutes(server, api)
  addTraceRoutes(server, api)
  addReferenceRoutes(server, api, routes)
}
