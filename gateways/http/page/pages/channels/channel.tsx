// One channel: who consumes on it, what they hold, and how fast messages come and go.

import type { VNode } from 'preact'
import { pathOf } from '../../api/client.ts'
import { useLive } from '../../api/live.ts'
import { useLiveRates } from '../../api/live-rates.ts'
import type { Channel, Consumer } from '../../api/types.ts'
import type { PageProps } from '../../app/page-props.ts'
import { link } from '../../app/router.ts'
import { ClientLink, clientName } from '../../parts/client-link.tsx'
import type { Column } from '../../parts/columns.ts'
import { LiveChart } from '../../parts/live-chart.tsx'
import { Name } from '../../parts/name.tsx'
import { EmptyState, ErrorNotice } from '../../parts/notice.tsx'
import { count, rate, shortCount } from '../../parts/numbers.ts'
import { Figure, PageHeader, Section } from '../../parts/section.tsx'
import { Table } from '../../parts/table.tsx'
import { consumerColumns } from '../queues/consumers.tsx'
import { prefetchText } from './columns.tsx'
import { ChannelState } from './state.tsx'

export function ChannelPage({ names }: PageProps): VNode | null {
  const { name = '' } = names
  const { data: channel, error } = useLive<Channel>(`channels/${pathOf(name)}`, 2)
  if (error?.status === 404) {
    return (
      <EmptyState title={`The channel ${name} is closed.`}>
        <a href={link('channels')}>All channels</a>
      </EmptyState>
    )
  }
  if (channel === undefined) return <ErrorNotice error={error} />
  const { name: connection, user_provided_name: givenName } = channel.connection_details
  return (
    <>
      <PageHeader
        title={<Name text={givenName === undefined ? name : clientName(name, givenName)} />}
        beside={
          <>
            <ChannelState channel={channel} />
            <span class="quiet">
              channel {channel.number} of{' '}
              <ClientLink to="connections" name={connection} givenName={givenName} />, by{' '}
              <Name text={channel.user} /> in <Name text={channel.vhost} />
            </span>
          </>
        }
      />
      <ErrorNotice error={error} />
      <ChannelFigures channel={channel} />
      <ChannelCharts name={name} />
      <ChannelConsumers consumers={channel.consumer_details ?? []} />
    </>
  )
}

function ChannelFigures({ channel }: { readonly channel: Channel }): VNode {
  return (
    <div class="figures">
      <Figure
        label="Unacked"
        value={count(channel.messages_unacknowledged)}
        note={
          channel.condition === 'prefetch_full' ? 'the whole prefetch' : 'are with its consumers'
        }
      />
      <Figure
        label="Prefetch"
        value={prefetchText(channel)}
        note={channel.global_prefetch_count > 0 ? 'by all consumers' : 'for each consumer'}
      />
      <Figure label="Consumers" value={count(channel.consumer_count)} />
      <Figure
        label="Unconfirmed"
        value={count(channel.messages_unconfirmed)}
        note={channel.confirm ? 'wait for a confirm' : 'the client asks for no confirms'}
      />
      {channel.transactional && (
        <Figure label="Uncommitted" value={count(channel.messages_uncommitted)} />
      )}
    </div>
  )
}

function ChannelCharts({ name }: { readonly name: string }): VNode {
  const samples = useLiveRates('channels', name)
  return (
    <Section title="Now">
      <div class="charts">
        <LiveChart
          title="Rates"
          text={rate}
          samples={samples}
          lines={[
            { label: 'Publish', colour: 3, value: ({ rates }) => rates['publish'] ?? 0 },
            { label: 'Deliver / get', colour: 1, value: ({ rates }) => rates['deliver_get'] ?? 0 },
            { label: 'Ack', colour: 4, value: ({ rates }) => rates['ack'] ?? 0 },
          ]}
        />
        <LiveChart
          title="Messages under way"
          text={shortCount}
          samples={samples}
          lines={[
            {
              label: 'Unacked',
              colour: 2,
              value: ({ numbers }) => numbers['messages_unacknowledged'],
            },
            {
              label: 'Unconfirmed',
              colour: 5,
              value: ({ numbers }) => numbers['messages_unconfirmed'],
            },
          ]}
        />
      </div>
    </Section>
  )
}

const columns: readonly Column<Consumer>[] = [
  {
    field: 'queue.name',
    title: 'Queue',
    width: 200,
    show: ({ queue: { name, vhost } }) => (
      <a href={link('queues', vhost, name)}>
        <Name text={name} />
      </a>
    ),
  },
  ...consumerColumns
    .filter(({ field }) => !field.startsWith('channel_details.'))
    .map((column) => (column.field === 'consumer_tag' ? { ...column, width: 200 } : column)),
]

function ChannelConsumers({ consumers }: { readonly consumers: readonly Consumer[] }): VNode {
  return (
    <Section title="Consumers" beside={count(consumers.length)}>
      {consumers.length === 0 ? (
        <EmptyState title="Nobody consumes on this channel." />
      ) : (
        <Table
          label="Consumers"
          items={consumers}
          columns={columns}
          isFitted
          keyOf={(consumer) => consumer.consumer_tag}
        />
      )}
    </Section>
  )
}
