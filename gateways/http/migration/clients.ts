// The clients of both brokers, as operators have to know them to switch them.

import { migrationTag } from '../../../shared/links/migration.ts'
import { fieldOf, textOf } from '../../../shared/message/value.ts'
import type { ClientFilter } from '../../host/client-facts.ts'
import type { OldBroker } from '../../links/migration/old/old-broker.ts'
import { givenNameOf } from '../../links/migration/old/old-broker.ts'
import type { Api } from '../api.ts'

export interface Client {
  /** What it calls itself, or else the name of its connection. */
  readonly name: string
  readonly user: string
  readonly host: string
  readonly protocol: string
  readonly vhost: string
}

export async function connectionsHere(api: Api, filter: ClientFilter): Promise<Client[]> {
  const all = await api.clients.read('connection', filter)
  // The links' own MQTT connections to this node have the ids of other clients.
  return all
    .filter(({ name }) => !name.startsWith(migrationTag))
    .map(({ address, givenName, name, properties, protocol, user, vhost }) => ({
      name: textOf(fieldOf(properties, 'connection_name')) ?? givenName ?? name,
      user,
      host: address,
      protocol,
      vhost,
    }))
}

export async function clientsHere(api: Api, vhosts: readonly string[]): Promise<Client[]> {
  const all = await connectionsHere(api, {})
  return all.filter(({ name, vhost }) => vhosts.includes(vhost) && !name.startsWith(migrationTag))
}

export async function clientsThere(old: OldBroker, vhosts: readonly string[]): Promise<Client[]> {
  return (await old.clients(vhosts)).map((client) => ({
    name: givenNameOf(client) ?? client.name,
    user: client.user,
    host: client.peer_host ?? '',
    protocol: client.protocol ?? 'unknown',
    vhost: client.vhost,
  }))
}

const namedMax = 10

/** A line for each of the first. */
export function clientLines(clients: readonly Client[]): string[] {
  const lines = clients
    .slice(0, namedMax)
    .map(
      ({ host, name, protocol, user, vhost }) =>
        `  ${name} (${protocol}, user '${user}' from ${host}, vhost '${vhost}')`,
    )
  return clients.length > namedMax ? [...lines, `  and ${clients.length - namedMax} more`] : lines
}
