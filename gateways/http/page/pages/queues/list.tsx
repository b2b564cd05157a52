// All queues and streams.

import type { VNode } from 'preact'
import { chosenVhost, listPath, useVhosts } from '../../app/vhosts.ts'
import { DeclareButton } from '../../parts/declare-button.tsx'
import { ListTable } from '../../parts/list-table.tsx'
import { EmptyState } from '../../parts/notice.tsx'
import { PageHeader } from '../../parts/section.tsx'
import { MigrationNotice } from '../migration/notice.tsx'
import { queueColumns } from './columns.tsx'
import { FirstMessage } from './first-message.tsx'
import { NewQueue } from './new-queue.tsx'

export function QueuesPage(): VNode {
  const hasVhosts = useVhosts().length > 1 && chosenVhost.value === ''
  const columns = queueColumns.filter(({ field }) => field !== 'vhost' || hasVhosts)
  return (
    <div class="list-page">
      <PageHeader title="Queues and Streams">
        <DeclareButton label="Add a queue">{(props) => <NewQueue {...props} />}</DeclareButton>
      </PageHeader>
      <MigrationNotice vhost={chosenVhost.value} />
      <ListTable
        noun="queues"
        path={listPath('queues')}
        columns={columns}
        keyOf={({ name, vhost }) => `${vhost}/${name}`}
        empty={
          <EmptyState title="There are no queues yet.">
            <p>Add one here, or let your program do it. This sends the first message:</p>
            <FirstMessage queue="hello" />
          </EmptyState>
        }
      />
    </div>
  )
}
