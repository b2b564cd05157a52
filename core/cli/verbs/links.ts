// Shovels and federation links. They are defined by `set_parameter` and `set_policy`.

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { CliError, exitCodes } from '../errors.ts'
import type { Listing } from '../output/result.ts'
import { pause } from '../pause.ts'
import type { Call, Verb } from '../verb.ts'

/** The columns have the names that rabbitmqctl gives them. Each is a field of the HTTP API. */
const shovelColumns = {
  name: 'name',
  vhost: 'vhost',
  type: 'type',
  state: 'state',
  source_protocol: 'src_protocol',
  source: 'src_uri',
  source_queue: 'src_queue',
  source_exchange: 'src_exchange',
  source_exchange_key: 'src_exchange_key',
  source_address: 'src_address',
  destination_protocol: 'dest_protocol',
  destination: 'dest_uri',
  destination_queue: 'dest_queue',
  destination_exchange: 'dest_exchange',
  destination_exchange_key: 'dest_exchange_key',
  destination_address: 'dest_address',
  blocked_status: 'blocked_status',
  forwarded: 'forwarded',
  last_changed: 'timestamp',
  termination_reason: 'reason',
  next_attempt_in: 'next_attempt_in',
}

const federationColumns = {
  id: 'id',
  vhost: 'vhost',
  type: 'type',
  exchange: 'exchange',
  queue: 'queue',
  upstream: 'upstream',
  upstream_exchange: 'upstream_exchange',
  upstream_queue: 'upstream_queue',
  status: 'status',
  uri: 'uri',
  forwarded: 'forwarded',
  last_changed: 'timestamp',
  error: 'error',
  next_attempt_in: 'next_attempt_in',
}

export const linkVerbs: readonly Verb[] = [
  {
    name: 'shovel_status',
    about: 'list the shovels of all virtual hosts, with the reason of each failure',
    examples: ['shovel_status --formatter json'],
    banner: ({ node }) => `Shovel status on node ${node}`,
    run: async ({ api }) => listing(await api.list('/shovels'), shovelColumns),
  },
  {
    name: 'restart_shovel',
    about: 'make a shovel connect again now',
    arguments: [{ name: 'name' }],
    banner: ({ vhost }, name) => `Restarting shovel ${name} in virtual host ${vhost}`,
    run: async ({ api, vhost }, name = '') => {
      await api.delete(path`/shovels/vhost/${vhost}/${name}/restart`)
      return undefined
    },
  },
  {
    name: 'delete_shovel',
    about: 'stop and delete a dynamic shovel',
    arguments: [{ name: 'name' }],
    banner: ({ vhost }, name) => `Deleting shovel ${name} in vhost ${vhost}`,
    run: async ({ api, vhost }, name = '') => {
      await api.delete(path`/shovels/vhost/${vhost}/${name}`)
      return undefined
    },
  },
  {
    name: 'federation_status',
    about: 'list the federation links of all virtual hosts',
    options: { 'only-down': { about: 'only those that have failed' } },
    banner: ({ node }) => `Listing federation links on node ${node}...`,
    run: async ({ api, has }) => {
      const links = await api.list(`/federation-links${has('only-down') ? '/state/down' : ''}`)
      return listing(links, federationColumns)
    },
  },
  {
    name: 'restart_federation_link',
    about: 'make a federation link connect again now',
    arguments: [{ name: 'id', about: 'as federation_status prints it' }],
    banner: ({ node }, id) => `Restarting federation link ${id} on node ${node}`,
    run: async ({ api }, id = '') => {
      const link = (await api.list('/federation-links')).find((each) => each['id'] === id)
      if (link === undefined) throw new CliError(`no link has the id ${id}`, exitCodes.data)
      const [vhost, node] = [String(link['vhost']), String(link['node'])]
      await api.delete(path`/federation-links/vhost/${vhost}/${id}/${node}/restart`)
      return undefined
    },
  },
]

/** Waits until a shovel has deleted itself. Throws if it fails before. */
export async function awaitShovel({ api, vhost }: Call, name: string): Promise<void> {
  const isIt = (item: Item): boolean => item['name'] === name
  while ((await api.list(path`/parameters/shovel/${vhost}`)).some(isIt)) {
    const shovel = (await api.list(path`/shovels/${vhost}`)).find(isIt)
    if (shovel?.['state'] === 'terminated' && shovel['remaining'] !== 0) {
      const text = `${shovel['reason']}\nThe shovel keeps trying. To end it: delete_shovel '${name}'`
      throw new CliError(text, exitCodes.unavailable)
    }
    await pause(200)
  }
}

/** Columns for which no link has a value are left out. */
function listing(links: readonly Item[], fields: Readonly<Record<string, string>>): Listing {
  const used = Object.entries(fields).filter(([, field]) => links.some((link) => field in link))
  return {
    columns: used.map(([column]) => column),
    rows: links.map((link) =>
      Object.fromEntries(used.map(([column, field]) => [column, link[field] ?? ''])),
    ),
  }
}
