// What the tests of single backends share.

import { loadConfig } from '../../../core/node/config/load.ts'
import type { LoginRequest } from '../../../gateways/login/backend.ts'
import type { Config } from '../../../shared/config/schema.ts'
import { withVariables } from '../../support/directory.ts'

export function configOf(...settings: readonly string[]): Config {
  return loadConfig({ env: {}, set: settings.map(withVariables) }).config
}

export function byPassword(user: string, password = 'secret'): LoginRequest {
  return { user, password, isAuthenticated: false }
}
