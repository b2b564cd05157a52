// Clients of the stream protocol, and what streams remember of them.

import { isItem, path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import type { Verb } from '../verb.ts'
import { connectionColumns } from './connections.ts'
import type { Column } from './listing.ts'
import { listVerb, sameNames } from './listing.ts'

export const streamClientVerbs: readonly Verb[] = [
  listVerb({
    name: 'list_stream_connections',
    about: 'list the connections of the stream protocol',
    banner: () => 'Listing stream connections ...',
    path: () => '/stream/connections',
    columns: {
      conn_name: 'name',
      node: 'node',
      connection_state: 'state',
      heartbeat: 'timeout',
      ...connectionColumns,
    },
    usual: ['node', 'conn_name'],
  }),
  vhostList('consumers', {
    subscription_id: 'subscription_id',
    stream: 'queue.name',
    messages_consumed: 'consumed',
    ...sameNames('offset', 'offset_lag', 'credits', 'active', 'activity_status', 'properties'),
  }),
  vhostList('publishers', {
    publisher_id: 'publisher_id',
    stream: 'queue.name',
    reference: 'reference',
    messages_published: 'published',
    messages_confirmed: 'confirmed',
    messages_errored: 'errored',
  }),
  {
    name: 'list_stream_tracking',
    about: 'list the offsets of consumers and the sequences of publishers that a stream has stored',
    arguments: [{ name: 'stream' }],
    options: {
      all: { about: 'both kinds, which is the default' },
      offset: { about: 'only the offsets' },
      writer: { about: 'only the sequences' },
    },
    banner: (_, stream) => `Listing tracking information for stream ${stream} ...`,
    run: async (call, stream = '') => {
      const [wanted = 'all', other] = ['all', 'offset', 'writer'].filter((each) => call.has(each))
      if (other !== undefined) throw usageError(`--${wanted} cannot be combined with --${other}`)
      const tracking = await call.api.item(path`/stream/${call.vhost}/${stream}/tracking`)
      const rows = (wanted === 'all' ? ['writer', 'offset'] : [wanted]).flatMap((type) => {
        const values = tracking[`${type}s`]
        const entries = isItem(values) ? Object.entries(values) : []
        return entries.map(([name, value]) => ({ type, name, tracking_value: value }))
      })
      return { columns: ['type', 'name', 'tracking_value'], rows }
    },
  },
]

function vhostList(kind: string, usual: Readonly<Record<string, Column>>): Verb {
  return listVerb({
    name: `list_stream_${kind}`,
    about: `list the ${kind} of the stream protocol in a virtual host`,
    banner: () => `Listing stream ${kind} ...`,
    path: ({ vhost }) => path`/stream/${kind}/${vhost}`,
    columns: {
      connection_pid: 'connection_details.name',
      node: 'connection_details.node',
      ...usual,
    },
    usual: Object.keys(usual),
  })
}
