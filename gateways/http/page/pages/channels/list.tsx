// All channels of AMQP 0-9-1.

import type { VNode } from 'preact'
import { link } from '../../app/router.ts'
import { chosenVhost, clientListPath, useVhosts } from '../../app/vhosts.ts'
import { ListTable } from '../../parts/list-table.tsx'
import { EmptyState } from '../../parts/notice.tsx'
import { PageHeader } from '../../parts/section.tsx'
import { channelColumns } from './columns.tsx'

export function ChannelsPage(): VNode {
  const hasVhosts = useVhosts().length > 1 && chosenVhost.value === ''
  return (
    <div class="list-page">
      <PageHeader title="Channels" />
      <ListTable
        noun="channels"
        searchedBy="name or user"
        path={clientListPath('channels')}
        columns={channelColumns.filter(({ field }) => field !== 'vhost' || hasVhosts)}
        keyOf={({ name }) => name}
        empty={
          <EmptyState title="No client has a channel open.">
            <p>
              Clients of AMQP 0-9-1 publish and consume on channels. Those of other protocols are
              among the <a href={link('connections')}>connections</a>.
            </p>
          </EmptyState>
        }
      />
    </div>
  )
}
