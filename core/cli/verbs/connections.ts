// Clients: their connections, channels and consumers.

import type { Item } from '../client/api.ts'
import { path } from '../client/api.ts'
import { usageError } from '../errors.ts'
import { pause } from '../pause.ts'
import type { Argument, Call, Verb } from '../verb.ts'
import type { Column } from './listing.ts'
import { listVerb, sameNames } from './listing.ts'
import { askedNode } from './overview.ts'

const reason: Argument = { name: 'reason', about: 'is told to the client, if its protocol can' }

export const connectionColumns: Readonly<Record<string, Column>> = {
  // RabbitMQ names the Erlang process of a connection here. `close_connection` takes this name.
  pid: 'name',
  ...sameNames(
    'name',
    'user_provided_name',
    'port',
    'host',
    'peer_port',
    'peer_host',
    'ssl',
    'ssl_protocol',
    'ssl_key_exchange',
    'ssl_cipher',
    'ssl_hash',
    'peer_cert_subject',
    'peer_cert_issuer',
    'peer_cert_serial_number',
    'peer_cert_validity',
    'state',
    'channels',
    'protocol',
    'auth_mechanism',
    'user',
    'vhost',
    'container_id',
    'timeout',
    'frame_max',
    'channel_max',
    'client_properties',
    'recv_oct',
    'recv_cnt',
    'send_oct',
    'send_cnt',
    'send_pend',
    'connected_at',
  ),
}

const mqttColumns = { client_id: 'client_properties.client_id' }

export const connectionVerbs: readonly Verb[] = [
  listVerb({
    name: 'list_connections',
    about: 'list the connections of clients',
    banner: () => 'Listing connections ...',
    path: () => '/connections',
    columns: connectionColumns,
    usual: ['user', 'peer_host', 'peer_port', 'state'],
    options: {
      search: {
        value: 'text',
        about: 'only those with this in a name, client id, user or protocol',
      },
    },
    examples: [
      'list_connections name user state',
      'list_connections --search billing name user_provided_name',
    ],
  }),
  protocolConnections('stomp', /STOMP/, ['session_id', 'conn_name'], {
    session_id: 'session_id',
    auth_login: 'user',
    peer_addr: 'peer_host',
    version: { reads: 'protocol', shown: (protocol) => String(protocol).split(' ').at(-1) },
  }),
  protocolConnections('mqtt', /^MQTT/, ['client_id', 'conn_name'], mqttColumns),
  protocolConnections('web_mqtt', /^Web MQTT/, ['client_id', 'conn_name'], mqttColumns),
  listVerb({
    name: 'list_subscriptions',
    about: 'list the subscriptions of an MQTT or STOMP connection',
    arguments: [{ name: 'connection', choices: 'connections' }],
    banner: (_, name) => `Listing subscriptions of connection ${name} ...`,
    path: (_, name = '') => path`/connections/${name}/subscriptions`,
    columns: sameNames('name', 'queue', 'qos', 'no_local', 'retain_as_published', 'id', 'ack'),
    usual: ['name', 'queue', 'qos', 'ack'],
  }),
  listVerb({
    name: 'list_channels',
    about: 'list the channels of AMQP 0-9-1 clients',
    banner: () => 'Listing channels ...',
    path: () => '/channels',
    columns: {
      pid: 'name',
      connection: 'connection_details.name',
      ...sameNames(
        'name',
        'number',
        'user',
        'vhost',
        'transactional',
        'confirm',
        'consumer_count',
        'messages_unacknowledged',
        'messages_uncommitted',
        'acks_uncommitted',
        'messages_unconfirmed',
        'prefetch_count',
      ),
    },
    usual: ['pid', 'user', 'consumer_count', 'messages_unacknowledged'],
  }),
  listVerb({
    name: 'list_consumers',
    about: 'list who consumes from the queues of a virtual host',
    banner: ({ vhost }) => `Listing consumers in vhost ${vhost} ...`,
    path: ({ vhost }) => path`/consumers/${vhost}`,
    columns: {
      queue_name: 'queue.name',
      channel_pid: 'channel_details.name',
      connection: 'channel_details.connection_name',
      user_provided_name: 'channel_details.user_provided_name',
      ...sameNames(
        'consumer_tag',
        'ack_required',
        'prefetch_count',
        'active',
        'activity_status',
        'arguments',
      ),
    },
    usual: [
      'queue_name',
      'channel_pid',
      'consumer_tag',
      'ack_required',
      'prefetch_count',
      'active',
      'arguments',
    ],
  }),
  {
    name: 'close_connection',
    about: 'close a connection, named as list_connections shows it',
    arguments: [{ name: 'connection', choices: 'connections' }, reason],
    banner: (_, name, why) => `Closing connection ${name}, reason: ${why}...`,
    run: async ({ api }, name = '', why = '') => {
      await api.delete(path`/connections/${name}`, reasonHeader(why))
      return undefined
    },
  },
  {
    name: 'close_all_connections',
    about: 'close all connections to a virtual host',
    arguments: [reason],
    options: {
      global: { about: 'those to this node instead, in all virtual hosts' },
      limit: { value: 'number', about: 'close this many only' },
      'per-connection-delay': { value: 'ms', about: 'wait between one and the next' },
    },
    examples: ['close_all_connections -p shop --limit 10 "please connect again"'],
    banner: (call, why) =>
      call.has('global')
        ? `Closing all connections to node ${call.node} (across all vhosts), reason: ${why}...`
        : `Closing ${call.option('limit') ?? 'all'} connections in vhost ${call.vhost}, reason: ${why}...`,
    run: async (call, why = '') => {
      if (!call.has('global')) return closeAll(call, why, ({ vhost }) => vhost === call.vhost)
      const asked = await askedNode(call)
      return closeAll(call, why, ({ node }) => node === asked)
    },
  },
  {
    name: 'close_all_user_connections',
    about: 'close all connections of a user',
    arguments: [{ name: 'user', choices: 'users' }, reason],
    banner: (_, user, why) => `Closing connections of user ${user}, reason: ${why}...`,
    run: (call, user = '', why = '') => closeAll(call, why, (item) => item['user'] === user),
  },
]

/** Makes a verb of one of RabbitMQ's plugins, such as `list_stomp_connections`. */
function protocolConnections(
  plugin: string,
  protocol: RegExp,
  usual: readonly string[],
  columns: Readonly<Record<string, Column>>,
): Verb {
  const name = plugin.toUpperCase().replace('WEB_', 'Web ')
  return listVerb({
    name: `list_${plugin}_connections`,
    about: `list the connections of ${name} clients`,
    banner: () => `Listing ${name} connections ...`,
    path: () => '/connections',
    keep: (item) => protocol.test(String(item['protocol'])),
    keepReads: ['protocol'],
    columns: { ...columns, conn_name: 'name', connection_state: 'state', ...connectionColumns },
    usual,
  })
}

async function closeAll(
  call: Call,
  why: string,
  isMeant: (connection: Item) => boolean,
): Promise<string> {
  const limit = numberOf(call, 'limit') || Number.POSITIVE_INFINITY
  const delay = numberOf(call, 'per-connection-delay')
  const all = await call.api.list('/connections?columns=name,node,user,vhost')
  const meant = all.filter(isMeant).slice(0, limit)
  for (const { name } of meant) {
    // The answer does not matter: the connection may have been closed since it was listed.
    await call.api.send('DELETE', path`/connections/${String(name)}`, undefined, reasonHeader(why))
    if (delay > 0) await pause(delay)
  }
  return `Closed ${meant.length} connections`
}

/** HTTP headers can only contain Latin-1 letters and no line breaks. */
function reasonHeader(why: string): Record<string, string> {
  return { 'x-reason': why.replace(/[^\x20-\x7e\xa0-\xff]/g, '?') }
}

function numberOf(call: Call, option: string): number {
  const number = Number(call.option(option) ?? 0)
  if (Number.isInteger(number) && number >= 0) return number
  throw usageError(`--${option} is a number, not '${call.option(option)}'`)
}
