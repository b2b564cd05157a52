// Virtual hosts, their limits, and tracing.

import { vhostLimitNames } from '../../../shared/topology/limit-names.ts'
import type { Api, Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import type { Argument, Options, Verb } from '../verb.ts'
import { limitsVerb, listLimits, parseLimits } from './limits.ts'
import { listVerb, sameNames } from './listing.ts'

const vhostArgument: Argument = { name: 'vhost', choices: 'vhosts' }
const metadata: Options = {
  description: { value: 'text', about: 'what it is for' },
  tags: { value: 'tags', about: 'words with commas between them' },
  'default-queue-type': {
    value: 'type',
    about: 'for queues declared without one: classic, quorum or stream',
  },
}

export const vhostVerbs: readonly Verb[] = [
  listVerb({
    name: 'list_vhosts',
    about: 'list virtual hosts',
    banner: () => 'Listing vhosts ...',
    path: () => '/vhosts',
    columns: sameNames(
      'name',
      'description',
      'tags',
      'default_queue_type',
      'protected_from_deletion',
      'tracing',
      'cluster_state',
      'metadata',
    ),
    usual: ['name'],
    examples: ['list_vhosts name tracing'],
  }),
  {
    name: 'add_vhost',
    about: 'add a virtual host',
    arguments: [{ name: 'vhost' }],
    options: metadata,
    examples: ['add_vhost shop --default-queue-type quorum'],
    banner: (_, vhost) => `Adding vhost "${vhost}" ...`,
    run: async ({ api, option }, vhost = '') => {
      await api.put(path`/vhosts/${vhost}`, metadataOf(option))
      return undefined
    },
  },
  {
    name: 'update_vhost_metadata',
    about: 'change the description, tags or default queue type of a virtual host',
    arguments: [vhostArgument],
    options: metadata,
    banner: (_, vhost) => `Updating metadata of vhost "${vhost}" ...`,
    run: ({ api, option }, vhost = '') => changeVhost(api, vhost, metadataOf(option)),
  },
  {
    name: 'set_vhost_tags',
    about: 'replace the tags of a virtual host',
    arguments: [vhostArgument, { name: 'tag', optional: true, many: true }],
    banner: (_, vhost, ...tags) =>
      `Setting tags for virtual host "${vhost}" to [${tags.join(', ')}] ...`,
    run: ({ api }, vhost = '', ...tags) => changeVhost(api, vhost, { tags }),
  },
  ...[true, false].map(
    (isProtected): Verb => ({
      name: `${isProtected ? 'enable' : 'disable'}_vhost_deletion_protection`,
      about: isProtected
        ? 'let nobody delete a virtual host'
        : 'let a virtual host be deleted again',
      arguments: [vhostArgument],
      banner: (_, vhost) =>
        `${isProtected ? 'Enabling' : 'Disabling'} deletion protection for virtual host "${vhost}" ...`,
      run: async ({ api }, vhost = '') => {
        await api[isProtected ? 'post' : 'delete'](path`/vhosts/${vhost}/deletion/protection`)
        return undefined
      },
    }),
  ),
  {
    name: 'delete_vhost',
    about: 'delete a virtual host with all that is in it',
    arguments: [vhostArgument],
    banner: (_, vhost) => `Deleting vhost "${vhost}" ...`,
    run: async ({ api }, vhost = '') => {
      await api.delete(path`/vhosts/${vhost}`)
      return undefined
    },
  },
  listLimits,
  limitsVerb(
    {
      name: 'list_vhost_limits',
      about: 'print the limits of a virtual host, or of all',
      options: { global: { about: 'all virtual hosts' } },
      banner: (call) =>
        `Listing limits for ${call.has('global') ? 'all vhosts' : `vhost "${call.vhost}"`} ...`,
      path: (call) => (call.has('global') ? '/vhost-limits' : path`/vhost-limits/${call.vhost}`),
    },
    'vhost',
    (call) => call.has('global'),
  ),
  {
    name: 'set_vhost_limits',
    about: 'limit the connections and queues of a virtual host',
    arguments: [{ name: 'limits', about: 'as JSON' }],
    examples: [`set_vhost_limits -p shop '{"max-queues": 1000}'`],
    banner: ({ vhost }, limits) => `Setting vhost limits to "${limits}" for vhost "${vhost}" ...`,
    run: async ({ api, vhost }, limits = '') => {
      for (const [limit, value] of parseLimits(limits))
        await api.put(path`/vhost-limits/${vhost}/${limit}`, { value })
      return undefined
    },
  },
  {
    name: 'clear_vhost_limits',
    about: 'take the limits of a virtual host away',
    banner: ({ vhost }) => `Clearing vhost "${vhost}" limits ...`,
    run: async ({ api, vhost }) => {
      for (const limit of vhostLimitNames) await api.delete(path`/vhost-limits/${vhost}/${limit}`)
      return undefined
    },
  },
  ...[true, false].map(
    (tracing): Verb => ({
      name: tracing ? 'trace_on' : 'trace_off',
      about: tracing
        ? 'copy every message of a virtual host to the exchange amq.rabbitmq.trace'
        : 'end what trace_on began',
      banner: ({ vhost }) =>
        `${tracing ? 'Starting' : 'Stopping'} tracing for vhost "${vhost}" ...`,
      run: async ({ api, vhost }) => {
        await changeVhost(api, vhost, { tracing })
        return `Trace ${tracing ? 'enabled' : 'disabled'} for vhost ${vhost}`
      },
    }),
  ),
]

/** A PUT clears the description and the tags unless it names them. */
async function changeVhost(api: Api, vhost: string, changes: Item): Promise<undefined> {
  const before = await api.item(path`/vhosts/${vhost}`)
  const { description = before['description'], tags = before['tags'] } = changes
  await api.put(path`/vhosts/${vhost}`, { ...changes, description, tags })
}

function metadataOf(option: (name: string) => string | undefined): Item {
  return {
    description: option('description'),
    tags: option('tags'),
    default_queue_type: option('default-queue-type'),
  }
}
