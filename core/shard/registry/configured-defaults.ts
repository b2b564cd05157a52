// Reads the limits and policies of new virtual hosts, and the patterns of default users. Throws an error if a
// value is not valid.

import type { Config } from '../../../shared/config/schema.ts'
import { compileAccessPattern, compilePattern } from '../../../shared/topology/name-matcher.ts'
import { checkPolicyValues } from '../../../shared/topology/policy-keys.ts'
import { applyToNames } from '../../../shared/topology/policy-scope.ts'
import type {
  LimitDefault,
  PolicyDefault,
  VhostDefaults,
} from '../../model/topology/vhost-defaults.ts'

type Fields = Readonly<Record<string, unknown>>

const limitFields = ['max_connections', 'max_queues']
const policyFields = ['expires', 'message_ttl', 'max_length', 'max_length_bytes', 'delivery_limit']
const patternFields = ['vhost_pattern', 'configure', 'write', 'read'] as const

/** For those that run no registry. In a cluster, a mistake would otherwise show only when the node has to take over. */
export function checkDefaults(config: Config): void {
  vhostDefaults(config)
  for (const user of config.default_users)
    for (const field of patternFields) userPattern(user, field)
}

export function userPattern(
  user: Config['default_users'][number],
  field: (typeof patternFields)[number],
): (name: string) => boolean {
  return matcher(`default_users.${user.id}.${field}`, user[field], compileAccessPattern)
}

export function vhostDefaults(config: Config): VhostDefaults {
  return {
    limits: config['default_limits.vhosts'].map(limitDefault),
    operatorPolicies: config['default_policies.operator'].map(policyDefault),
  }
}

function limitDefault(entry: Config['default_limits.vhosts'][number]): LimitDefault {
  const key = `default_limits.vhosts.${entry.id}`
  return {
    matches: matcher(`${key}.pattern`, entry.pattern),
    limits: numbers(key, entry, limitFields),
  }
}

function policyDefault(entry: Config['default_policies.operator'][number]): PolicyDefault {
  const key = `default_policies.operator.${entry.id}`
  const definition = numbers(key, entry, policyFields)
  matcher(`${key}.queue_pattern`, entry.queue_pattern)
  const applyTo = applyToNames.find((name) => name === entry.apply_to)
  if (applyTo === undefined)
    throw new Error(`${key}.apply_to: expected one of ${applyToNames.join(', ')}`)
  const problem = checkPolicyValues(definition)
  if (problem !== undefined) throw new Error(`${key}: ${problem}`)
  return {
    matches: matcher(`${key}.vhost_pattern`, entry.vhost_pattern),
    policy: {
      name: entry.id,
      pattern: entry.queue_pattern,
      applyTo,
      priority: 0,
      definition,
    },
  }
}

function matcher(key: string, text: string, compile = compilePattern): (name: string) => boolean {
  const pattern = compile(text)
  if ('problem' in pattern) throw new Error(`${key}: ${pattern.problem}`)
  return (name) => pattern.test(name)
}

/** The fields that are given, by the names that they have in limits and policies. */
function numbers(key: string, entry: Fields, fields: readonly string[]): Record<string, number> {
  const found: Record<string, number> = {}
  for (const field of fields) {
    const text = entry[field]
    if (text === '' || text === undefined) continue
    if (!/^\d{1,15}$/.test(String(text))) throw new Error(`${key}.${field}: not a number`)
    found[field.replaceAll('_', '-')] = Number(text)
  }
  return found
}
