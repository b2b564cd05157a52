// Keys of a definitions file that nothing reads. A misspelt list or field would be lost without a word, so
// it is a fault. But brokers export more than an import needs, and people add comments.

import type { JsonObject } from '../message/json-table.ts'
import { isJsonObject } from '../message/json-table.ts'
import { meantName } from '../misspelling.ts'
import type { Findings } from './faults.ts'
import { itemLabel } from './labels.ts'

const passwordFields = ['password_hash', 'hashing_algorithm', 'password_expires_at']
const vhostFacts = ['description', 'tags', 'default_queue_type', 'protected_from_deletion']

const fieldsOfLists: Readonly<Record<string, readonly string[]>> = {
  users: [
    'name',
    'password',
    ...passwordFields,
    'additional_passwords',
    'tags',
    'administrator',
    'limits',
  ],
  vhosts: ['name', ...vhostFacts, 'metadata', 'limits'],
  permissions: ['user', 'vhost', 'configure', 'write', 'read'],
  topic_permissions: ['user', 'vhost', 'exchange', 'write', 'read'],
  global_parameters: ['name', 'value'],
  parameters: ['vhost', 'component', 'name', 'value'],
  policies: ['vhost', 'name', 'pattern', 'apply-to', 'priority', 'definition'],
  exchanges: ['vhost', 'name', 'type', 'durable', 'auto_delete', 'internal', 'arguments'],
  queues: ['vhost', 'name', 'type', 'durable', 'auto_delete', 'arguments'],
  bindings: ['vhost', 'source', 'destination', 'destination_type', 'routing_key', 'arguments'],
}

const lists = Object.keys(fieldsOfLists)
const versionKeys = ['rabbit_version', 'rabbitmq_version', 'lavinmq_version']
/** What exports say about the broker or the vhost that they come from. */
const originKeys = [
  ...versionKeys,
  ...vhostFacts,
  ...['product_name', 'product_version', 'rabbitmq_definition_format', 'explanation'],
  ...['original_cluster_name', 'original_vhost_name', 'metadata', 'limits'],
]
/** Comments, `$schema`, and keys that only hold YAML's anchors. */
const ownKey = /^(?:x-|[_$.#/])/

/** Whether a broker has written the file, as far as it says. */
export function isExport(file: JsonObject): boolean {
  return versionKeys.some((key) => key in file)
}

export function checkKeys(file: JsonObject): Findings {
  const faults: string[] = []
  const warnings: string[] = []
  const hasLists = lists.some((list) => list in file)
  for (const [key, value] of Object.entries(file)) {
    if (lists.includes(key)) checkFields(key, value, faults, isExport(file) ? [] : warnings)
    if (lists.includes(key) || originKeys.includes(key) || ownKey.test(key)) continue
    const meant = meantName(key, lists)
    const isList = Array.isArray(value)
    if (meant !== undefined) faults.push(`there is no list '${key}': did you mean '${meant}'?`)
    else if (!hasLists || (isList && !isExport(file)))
      faults.push(`there is no list '${key}', only ${lists.join(', ')}`)
    else if (!isList || value.length > 0) warnings.push(`'${key}' is left out: it is not known`)
  }
  return { faults, warnings }
}

function checkFields(list: string, items: unknown, faults: string[], warnings: string[]): void {
  if (!Array.isArray(items)) return
  const known = fieldsOfLists[list] ?? []
  const ignored = new Set<string>()
  for (const [index, item] of items.entries()) {
    if (!isJsonObject(item)) continue
    for (const field of Object.keys(item)) {
      if (known.includes(field)) continue
      const meant = meantName(field, known)
      if (meant === undefined || meant in item) ignored.add(field)
      else
        faults.push(
          `${itemLabel(list, index, item)}: there is no field '${field}': did you mean '${meant}'?`,
        )
    }
  }
  for (const field of ignored) {
    if (!ownKey.test(field))
      warnings.push(`the field '${field}' of ${list} is left out: it is not known`)
  }
}
