// Who publishes to a queue, found out when somebody asks.

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { may } from '../../api/access.ts'
import { request } from '../../api/client.ts'
import type { Queue } from '../../api/types.ts'
import { ClientLink } from '../../parts/client-link.tsx'
import type { Column } from '../../parts/columns.ts'
import { useAct } from '../../parts/form.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { rate } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'

interface Publisher {
  readonly connection: string
  readonly user_provided_name?: string
  readonly user: string
  readonly exchange: string
  readonly messages: number
}

interface Publishers {
  readonly messages: number
  readonly items: readonly Publisher[]
}

interface Props {
  readonly queue: Queue
  readonly path: string
}

export function QueuePublishers({ path, queue }: Props): VNode | null {
  const [found, setFound] = useState<Publishers>()
  const { error, isBusy, run } = useAct()
  if (!may('monitoring')) return null
  const watch = async (): Promise<void> =>
    setFound(await request<Publishers>('GET', `${path}/publishers`))
  const incoming = queue.message_stats?.publish_details?.rate ?? 0
  return (
    <Section
      title="Publishers"
      acts={
        <button type="button" class="button" disabled={isBusy} onClick={() => void run(watch)}>
          {isBusy ? 'Watching for a second…' : 'Find out who publishes'}
        </button>
      }
    >
      <ErrorNotice error={error} />
      {found?.messages === 0 && (
        <EmptyState title="No client has published to this queue in that second." />
      )}
      {found !== undefined && found.messages > 0 && (
        <Table
          label="Publishers"
          items={found.items}
          columns={columnsFor(found.messages, incoming)}
          keyOf={({ connection, exchange }) => `${connection} ${exchange}`}
        />
      )}
    </Section>
  )
}

function columnsFor(messages: number, incoming: number): readonly Column<Publisher>[] {
  return [
    {
      field: 'connection',
      title: 'Connection',
      width: 260,
      show: ({ connection, user_provided_name: givenName }) => (
        <ClientLink to="connections" name={connection} givenName={givenName} />
      ),
    },
    { field: 'user', title: 'User', width: 120, show: ({ user }) => <Name text={user} /> },
    {
      field: 'exchange',
      title: 'Exchange',
      width: 160,
      show: ({ exchange }) => (exchange === '' ? '(default)' : <Name text={exchange} />),
    },
    {
      field: 'messages',
      title: 'Share',
      width: 80,
      isNumber: true,
      show: (publisher) => `${Math.round((publisher.messages / messages) * 100)} %`,
    },
    {
      field: 'rate',
      title: 'About',
      width: 90,
      isNumber: true,
      show: (publisher) => rate((publisher.messages / messages) * incoming),
    },
  ]
}
