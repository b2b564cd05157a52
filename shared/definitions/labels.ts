// How messages and plans call what is declared.

import { resourceText } from '../errors.ts'
import type { JsonObject } from '../message/json-table.ts'
import type { Declaration, DeclaredBinding } from './declared-topology.ts'
import type { DefinitionKind, DefinitionOf } from './definitions.ts'

type Labels = { readonly [K in DefinitionKind]: (record: DefinitionOf<K>) => string }

const labels: Labels = {
  users: ({ name }) => userLabel(name),
  vhosts: ({ name }) => vhostLabel(name),
  permissions: ({ user, vhost }) => `permissions of user '${user}' in vhost '${vhost}'`,
  topicPermissions: ({ user, vhost, exchange }) =>
    `topic permissions of user '${user}' for exchange '${exchange}' in vhost '${vhost}'`,
  globalParameters: ({ name }) => `global parameter '${name}'`,
  parameters: ({ vhost, component, name }) => `${component} '${name}' in vhost '${vhost}'`,
  policies: ({ vhost, name, operator }) =>
    `${operator ? 'operator policy' : 'policy'} '${name}' in vhost '${vhost}'`,
  exchanges: ({ vhost, name }) => resourceText('exchange', name, vhost),
  queues: ({ vhost, name }) => resourceText('queue', name, vhost),
  bindings: ({ vhost, source, destinationKind, destination, routingKey }) =>
    `binding from exchange '${source}' to ${destinationKind} '${destination}' ` +
    `with key '${routingKey}' in vhost '${vhost}'`,
}

/** As `queue 'orders' in vhost '/'`. No two different things of a kind, but for bindings, share one. */
export function labelOf<K extends DefinitionKind>(kind: K, record: DefinitionOf<K>): string {
  return labels[kind](record)
}

export function userLabel(name: string): string {
  return `user '${name}'`
}

export function vhostLabel(name: string): string {
  return `vhost '${name}'`
}

export function declarationLabel(declaration: Declaration): string {
  if ('exchange' in declaration) return labelOf('exchanges', declaration.exchange)
  if ('queue' in declaration) return labelOf('queues', declaration.queue)
  return labelOf('bindings', declaration.binding)
}

/** An entry of a file that was not read yet: `queues[3] 'orders'`. */
export function itemLabel(list: string, index: number, fields: JsonObject): string {
  const name = fields['name'] ?? fields['user'] ?? fields['source']
  return typeof name === 'string' ? `${list}[${index}] '${name}'` : `${list}[${index}]`
}

/** The labels of what a record or a command cannot be without: its vhost, its user, the ends of a binding. */
export function referencesOf(record: object): string[] {
  const found: string[] = []
  if ('vhost' in record) found.push(vhostLabel(String(record.vhost)))
  if ('user' in record) found.push(userLabel(String(record.user)))
  if (!('destinationKind' in record)) return found
  const { vhost, source, destinationKind, destination } = record as DeclaredBinding
  return [
    ...found,
    resourceText('exchange', source, vhost),
    resourceText(destinationKind, destination, vhost),
  ]
}
