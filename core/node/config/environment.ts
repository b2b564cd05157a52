// Reads settings from environment variables. Every setting has a variable WARREN_<KEY>, and some also have
// the one that RabbitMQ reads. If both are set, the WARREN_ variable wins.

import { settingTable } from '../../../shared/config/schema.ts'
import { isServiceLink } from '../../../shared/config/service-links.ts'
import { keyOfEnv } from './key.ts'
import { isSecretKey } from './resolution.ts'
import type { Assignment } from './syntax.ts'

export interface EnvironmentReading {
  readonly assignments: readonly Assignment[]
  readonly configFile: string | undefined
  readonly furtherFiles: string | undefined
  readonly warnings: readonly string[]
}

/** Reads the variables. An empty one counts as not set, since compose files often pass on empty ones. */
export function readEnvironment(
  env: Readonly<Record<string, string | undefined>>,
  originOf: (name: string) => string,
): EnvironmentReading {
  const assignments: Assignment[] = []
  const warnings: string[] = []
  for (const [key, setting] of Object.entries(settingTable)) {
    const fileVariable = `${setting.env}_FILE`
    const path = setting.env === undefined ? undefined : env[fileVariable]
    if (path && isSecretKey(key)) assignments.push(assignment(`${key}_file`, path, fileVariable))
    // RABBITMQ_NODE_PORT gives way to the file (rabbit-listeners.ts).
    if (setting.env === undefined || setting.type === 'listeners') continue
    const value = env[setting.env]
    if (value) assignments.push({ key, value, layer: 'environment', origin: originOf(setting.env) })
  }
  for (const [name, value = ''] of Object.entries(env)) {
    if (!name.startsWith('WARREN_') || /^WARREN_CONFIG_FILES?$/.test(name) || value === '') continue
    // WARREN_CLI_ is for the verbs of the command line (core/cli/client/target.ts).
    if (name.startsWith('WARREN_CLI_') || isServiceLink(name, env)) continue
    const key = secretFileKeyOf(name) ?? keyOfEnv(name)
    if (key !== undefined) assignments.push(assignment(key, value, name))
    else warnings.push(`environment variable ${name} is ignored, since there is no such setting`)
  }
  const configFile = env['WARREN_CONFIG_FILE'] || env['RABBITMQ_CONFIG_FILE'] || undefined
  const furtherFiles = env['WARREN_CONFIG_FILES'] || env['RABBITMQ_CONFIG_FILES'] || undefined
  return { assignments, configFile, furtherFiles, warnings }
}

/** The key for a variable that names the file of a secret, such as WARREN_DEFAULT_PASS_FILE. */
function secretFileKeyOf(name: string): string | undefined {
  const key = name.endsWith('_FILE') ? keyOfEnv(name.slice(0, -'_FILE'.length)) : undefined
  return key !== undefined && isSecretKey(key) ? `${key}_file` : undefined
}

function assignment(key: string, value: string, name: string): Assignment {
  return { key, value, layer: 'environment', origin: `environment ${name}` }
}
