// The columns of the list of connections.

import type { Connection } from '../../api/types.ts'
import { Badge } from '../../parts/badge.tsx'
import { ClientLink, clientName } from '../../parts/client-link.tsx'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { byteRate, count, duration } from '../../parts/numbers.ts'
import { ConnectionState } from './state.tsx'

export const connectionColumns: readonly Column<Connection>[] = [
  {
    field: 'user_provided_name',
    title: 'Name',
    width: 170,
    needs: ['name'],
    show: ({ name, user_provided_name: givenName }) => (
      <ClientLink to="connections" name={name} givenName={givenName} />
    ),
  },
  { field: 'name', title: 'Address', width: 150, show: ({ name }) => clientName(name) },
  { field: 'vhost', title: 'Virtual host', width: 120, show: ({ vhost }) => <Name text={vhost} /> },
  { field: 'user', title: 'User', width: 100, show: ({ user }) => <Name text={user} /> },
  {
    field: 'state',
    title: 'State',
    width: 112,
    show: ({ state }) => <ConnectionState state={state} />,
  },
  {
    field: 'ssl',
    title: 'TLS',
    width: 64,
    needs: ['ssl_protocol'],
    show: (connection) =>
      connection.ssl ? <Badge title={connection.ssl_protocol ?? ''}>TLS</Badge> : 'no',
  },
  { field: 'protocol', title: 'Protocol', width: 108, show: ({ protocol }) => protocol },
  {
    field: 'channels',
    title: 'Channels',
    width: 90,
    isNumber: true,
    show: ({ channels }) => count(channels),
  },
  {
    field: 'recv_oct_details.rate',
    title: 'From client',
    width: 104,
    isNumber: true,
    show: ({ recv_oct_details: details }) => byteRate(details?.rate),
  },
  {
    field: 'send_oct_details.rate',
    title: 'To client',
    width: 104,
    isNumber: true,
    show: ({ send_oct_details: details }) => byteRate(details?.rate),
  },
  {
    field: 'connected_at',
    title: 'Connected for',
    width: 120,
    isExtra: true,
    show: (connection) => duration(Date.now() - connection.connected_at),
  },
  {
    field: 'timeout',
    title: 'Heartbeat',
    width: 90,
    isExtra: true,
    isNumber: true,
    show: ({ timeout }) => (timeout === 0 ? 'none' : `${timeout} s`),
  },
]
