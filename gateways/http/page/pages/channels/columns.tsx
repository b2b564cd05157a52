// The columns of the list of channels.

import type { Channel } from '../../api/types.ts'
import { ClientLink } from '../../parts/client-link.tsx'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { count, rate } from '../../parts/numbers.ts'
import { ChannelState } from './state.tsx'

export const channelColumns: readonly Column<Channel>[] = [
  {
    field: 'name',
    title: 'Channel',
    width: 190,
    needs: ['connection_details.user_provided_name'],
    // The list has no `connection_details` for a client that has given no name.
    show: ({ connection_details: connection, name }) => (
      <ClientLink to="channels" name={name} givenName={connection?.user_provided_name} />
    ),
  },
  { field: 'vhost', title: 'Virtual host', width: 120, show: ({ vhost }) => <Name text={vhost} /> },
  { field: 'user', title: 'User', width: 100, show: ({ user }) => <Name text={user} /> },
  {
    field: 'condition',
    title: 'State',
    width: 144,
    needs: ['message_stats.ack_details.rate'],
    show: (channel) => <ChannelState channel={channel} />,
  },
  number('messages_unacknowledged', 'Unacked', 86),
  {
    ...number('prefetch_count', 'Prefetch', 86),
    needs: ['global_prefetch_count'],
    show: prefetchText,
  },
  number('consumer_count', 'Consumers', 106),
  rates('publish', 'Publish'),
  rates('deliver_get', 'Delivered'),
  rates('ack', 'Ack'),
  {
    field: 'confirm',
    title: 'Mode',
    width: 110,
    needs: ['transactional'],
    show: modeText,
    isExtra: true,
  },
  { ...number('messages_unconfirmed', 'Unconfirmed', 110), isExtra: true },
]

function modeText({ confirm, transactional }: Channel): string {
  return transactional ? 'transactions' : confirm ? 'confirms' : 'plain'
}

export function prefetchText(channel: Channel): string {
  const { global_prefetch_count: shared, prefetch_count: each } = channel
  if (shared > 0) return `${count(shared)} shared`
  return each === 0 ? 'no limit' : count(each)
}

function number(
  field: 'messages_unacknowledged' | 'prefetch_count' | 'consumer_count' | 'messages_unconfirmed',
  title: string,
  width: number,
): Column<Channel> {
  return { field, title, width, isNumber: true, show: (channel) => count(channel[field]) }
}

function rates(counter: 'publish' | 'deliver_get' | 'ack', title: string): Column<Channel> {
  return {
    field: `message_stats.${counter}_details.rate`,
    title,
    width: 88,
    isNumber: true,
    show: ({ message_stats: stats }) => rate(stats?.[`${counter}_details`]?.rate),
  }
}
