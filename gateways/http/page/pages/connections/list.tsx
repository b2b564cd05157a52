// All connections of clients, of every protocol.

import type { VNode } from 'preact'
import { chosenVhost, clientListPath, useVhosts } from '../../app/vhosts.ts'
import { ListTable } from '../../parts/list-table.tsx'
import { EmptyState } from '../../parts/notice.tsx'
import { PageHeader } from '../../parts/section.tsx'
import { FirstMessage } from '../queues/first-message.tsx'
import { connectionColumns } from './columns.tsx'

export function ConnectionsPage(): VNode {
  const hasVhosts = useVhosts().length > 1 && chosenVhost.value === ''
  return (
    <div class="list-page">
      <PageHeader title="Connections" />
      <ListTable
        noun="connections"
        searchedBy="name, client id, user or protocol"
        path={clientListPath('connections')}
        columns={connectionColumns.filter(({ field }) => field !== 'vhost' || hasVhosts)}
        keyOf={({ name }) => name}
        empty={
          <EmptyState title="No client is connected.">
            <p>This program connects, and sends a message:</p>
            <FirstMessage queue="hello" />
          </EmptyState>
        }
      />
    </div>
  )
}
