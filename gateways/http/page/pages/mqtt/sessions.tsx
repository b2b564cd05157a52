// The sessions of all MQTT clients, connected or not.

import type { VNode } from 'preact'
import { link } from '../../app/router.ts'
import { chosenVhost, listPath, useVhosts } from '../../app/vhosts.ts'
import type { Column } from '../../parts/columns.ts'
import { ListTable } from '../../parts/list-table.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState } from '../../parts/notice.tsx'
import { count, duration } from '../../parts/numbers.ts'
import { PageHeader } from '../../parts/section.tsx'
import { expiryText, SessionState } from './session-state.tsx'
import type { MqttSession } from './types.ts'

const columns: readonly Column<MqttSession>[] = [
  {
    field: 'client_id',
    title: 'Client id',
    width: 170,
    needs: ['vhost'],
    show: ({ client_id: id, vhost }) => (
      <a href={link('mqtt-sessions', vhost, id)}>
        <Name text={id} />
      </a>
    ),
  },
  { field: 'vhost', title: 'Virtual host', width: 110, show: ({ vhost }) => <Name text={vhost} /> },
  {
    field: 'online',
    title: 'State',
    width: 96,
    show: ({ online }) => <SessionState online={online} />,
  },
  { field: 'user', title: 'User', width: 90, show: ({ user }) => <Name text={user ?? ''} /> },
  {
    field: 'subscriptions',
    title: 'Subscriptions',
    width: 200,
    isUnsorted: true,
    needs: ['more_subscriptions'],
    show: ({ more_subscriptions: hasMore, subscriptions }) => (
      <Name
        text={[...subscriptions.map(({ name }) => name), ...(hasMore ? ['…'] : [])].join(', ')}
      />
    ),
  },
  {
    field: 'messages',
    title: 'Waiting',
    width: 84,
    isNumber: true,
    show: ({ messages }) => count(messages),
  },
  {
    field: 'will',
    title: 'Will',
    width: 120,
    isUnsorted: true,
    show: ({ will }) => will !== null && <Name text={will.topic ?? 'yes'} />,
  },
  {
    field: 'expires_at',
    title: 'Expires',
    width: 150,
    needs: ['expiry_interval'],
    show: expiryText,
  },
  {
    field: 'disconnected_at',
    title: 'Away for',
    width: 130,
    isExtra: true,
    show: ({ disconnected_at: at }) => at !== null && duration(Date.now() - at),
  },
]

export function MqttSessionsPage(): VNode {
  const hasVhosts = useVhosts().length > 1 && chosenVhost.value === ''
  return (
    <div class="list-page">
      <PageHeader title="MQTT Sessions" />
      <ListTable
        noun="sessions"
        searchedBy="client id"
        path={listPath('mqtt/sessions')}
        columns={columns.filter(({ field }) => field !== 'vhost' || hasVhosts)}
        keyOf={({ client_id: id, vhost }) => link(vhost, id)}
        empty={
          <EmptyState title="No MQTT client has a session.">
            <p>
              A client has one while it is connected, and afterwards for as long as it has asked.
            </p>
          </EmptyState>
        }
      />
    </div>
  )
}
