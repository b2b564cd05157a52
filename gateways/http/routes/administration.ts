// Endpoints about the node, and about who may do what by which rules.

import type { FastifyInstance } from 'fastify'
import type { Api } from '../api.ts'
import { addFeatureRoutes } from './features.ts'
import { addGlobalParameterRoutes } from './global-parameters.ts'
import { addHealthRoutes } from './health.ts'
import { addLimitUseRoutes } from './limit-use.ts'
import { addUserLimitRoutes, addVhostLimitRoutes } from './limits.ts'
import { addLoginAttemptRoutes } from './login-attempts.ts'
import { addNodeRoutes } from './node.ts'
import { addNodeSettingRoutes } from './node-settings.ts'
import { addParameterRoutes } from './parameters.ts'
import { addPermissionRoutes, addTopicPermissionRoutes } from './permissions.ts'
import { addPolicyRoutes } from './policies.ts'
import { addPolicyMatchRoutes } from './policy-matches.ts'
import { addSessionRoutes } from './session.ts'
import { addTlsRoutes } from './tls.ts'

export function addAdministrationRoutes(server: FastifyInstance, api: Api): void {
  addSessionRoutes(server, api)
  addNodeRoutes(server, api)
  addNodeSettingRoutes(server, api)
  addTlsRoutes(server, api)
  addHealthRoutes(server, api)
  addFeatureRoutes(server, api)
  addLoginAttemptRoutes(server, api)
  addVhostLimitRoutes(server, api)
  addUserLimitRoutes(server, api)
  addLimitUseRoutes(server, api)
  addPermissionRoutes(server, api)
  addTopicPermissionRoutes(server, api)
  addPolicyRoutes(server, api)
  addPolicyMatchRoutes(server, api)
  addParameterRoutes(server, api)
  addGlobalParameterRoutes(server, api)
}
