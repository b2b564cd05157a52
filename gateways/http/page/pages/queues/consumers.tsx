// Who consumes from a queue.

import type { VNode } from 'preact'
import type { Consumer, Queue } from '../../api/types.ts'
import { link } from '../../app/router.ts'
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
    width: 100,
    show: (consumer) => <Name text={consumer.consumer_tag} />,
  },
  {
    field: 'channel_details.connection_name',
    title: 'Connection',
    width: 140,
    show: ({ channel_details: { connection_name: name, user_provided_name: givenName } }) => (
      <ClientLink to="connections" name={name} givenName={givenName} />
    ),
  },
  {
    field: 'channel_details.name',
    title: 'Channel',
    width: 78,
    show: ({ channel_details: { name, number } }) =>
      name !== '' && (
        <a href={link('channels', name)} title={name}>
          {number}
        </a>
      ),
  },
  {
    field: 'channel_details.user',
    title: 'User',
    width: 76,
    show: ({ channel_details: channel }) => <Name text={channel.user} />,
  },
  {
    field: 'activity_status',
    title: 'State',
    width: 124,
    show: ({ activity_status: status }) => {
      const [tone, text] = statuses[status] ?? ['plain', status]
      return <Badge tone={tone}>{text}</Badge>
    },
  },
  {
    field: 'prefetch_count',
    title: 'Prefetch',
    width: 84,
    isNumber: true,
    show: ({ prefetch_count: prefetch }) => (prefetch === 0 ? 'no limit' : count(prefetch)),
  },
  {
    field: 'messages_unacknowledged',
    title: 'Unacked',
    width: 84,
    isNumber: true,
    show: (consumer) => count(consumer.messages_unacknowledged),
  },
  {
    field: 'message_stats.deliver_details.rate',
    title: 'Deliver',
    width: 76,
    isNumber: true,
    show: (consumer) => rate(consumer.message_stats.deliver_details.rate),
  },
  {
    field: 'message_stats.settle_details.rate',
    title: 'Ack / reject',
    width: 104,
    isNumber: true,
    show: (consumer) => rate(consumer.message_stats.settle_details.rate),
  },
  {
    field: 'ack_required',
    title: 'Acks',
    width: 94,
    show: (consumer) => (consumer.ack_required ? 'manual' : 'automatic'),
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
          isFitted
          keyOf={({ channel_details: channel, consumer_tag: tag }) =>
            `${channel.connection_name} ${channel.number} ${tag}`
          }
        />
      )}
    </Section>
  )
}
