// Who consumes from a queue.

import type { VNode } from 'preact'
import type { Consumer, Queue } from '../../api/types.ts'
import type { Tone } from '../../parts/badge.tsx'
import { Badge } from '../../parts/badge.tsx'
import { ClientLink } from '../../parts/client-link.tsx'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { EmptyState } from '../../parts/notice.tsx'
import { count, rate } from '../../parts/numbers.ts'
import { Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'

const statuses: Readonly<Record<Consumer['activity_status'], readonly [Tone, string]>> = {
  up: ['good', 'active'],
  single_active: ['good', 'single active'],
  waiting: ['quiet', 'waiting'],
}

export const consumerColumns: readonly Column<Consumer>[] = [
  {
    field: 'consumer_tag',
    title: 'Consumer tag',
    width: 200,
    show: (consumer) => <Name text={consumer.consumer_tag} />,
  },
  {
    field: 'activity_status',
    title: 'State',
    width: 110,
    show: ({ activity_status: status }) => {
      const [tone, text] = statuses[status] ?? ['plain', status]
      return <Badge tone={tone}>{text}</Badge>
    },
  },
  {
    field: 'prefetch_count',
    title: 'Prefetch',
    width: 90,
    isNumber: true,
    show: ({ prefetch_count: prefetch }) => (prefetch === 0 ? 'no limit' : count(prefetch)),
  },
  {
    field: 'messages_unacknowledged',
    title: 'Unacked',
    width: 90,
    isNumber: true,
    show: (consumer) => count(consumer.messages_unacknowledged),
  },
  {
    field: 'message_stats.deliver_details.rate',
    title: 'Deliver',
    width: 90,
    isNumber: true,
    show: (consumer) => rate(consumer.message_stats.deliver_details.rate),
  },
  {
    field: 'message_stats.settle_details.rate',
    title: 'Ack / reject',
    width: 90,
    isNumber: true,
    show: (consumer) => rate(consumer.message_stats.settle_details.rate),
  },
  {
    field: 'ack_required',
    title: 'Acks',
    width: 90,
    show: (consumer) => (consumer.ack_required ? 'by the consumer' : 'automatic'),
  },
  {
    field: 'channel_details.user',
    title: 'User',
    width: 100,
    show: ({ channel_details: channel }) => <Name text={channel.user} />,
  },
  {
    field: 'channel_details.name',
    title: 'Channel',
    width: 200,
    show: ({ channel_details: { name } }) =>
      name === '' ? '' : <ClientLink to="channels" name={name} />,
  },
]

export function QueueConsumers({ queue }: { readonly queue: Queue }): VNode {
  const consumers = queue.consumer_details ?? []
  return (
    <Section title="Consumers" beside={count(consumers.length)}>
      {consumers.length === 0 ? (
        <EmptyState title="Nobody consumes from this queue." />
      ) : (
        <Table
          label="Consumers"
          items={consumers}
          columns={consumerColumns}
          keyOf={(consumer) => `${consumer.channel_details.name} ${consumer.consumer_tag}`}
        />
      )}
    </Section>
  )
}
