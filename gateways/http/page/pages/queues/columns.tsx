// The columns of the list of queues.

import type { Queue } from '../../api/types.ts'
import { link } from '../../app/router.ts'
import type { Column } from '../../parts/columns.ts'
import { Name } from '../../parts/name.tsx'
import { bytes, count, rate } from '../../parts/numbers.ts'
import { QueueFeatures, QueueState } from './state.tsx'

export const queueColumns: readonly Column<Queue>[] = [
  {
    field: 'name',
    title: 'Name',
    width: 190,
    needs: ['vhost'],
    show: ({ name, vhost }) => (
      <a href={link('queues', vhost, name)}>
        <Name text={name} />
      </a>
    ),
  },
  { field: 'vhost', title: 'Virtual host', width: 120, show: ({ vhost }) => <Name text={vhost} /> },
  {
    field: 'condition',
    title: 'State',
    width: 138,
    show: (queue) => <QueueState queue={queue} />,
  },
  number('messages_ready', 'Ready', 78, (queue) => count(queue.messages_ready)),
  number('messages_unacknowledged', 'Unacked', 84, (queue) => count(queue.messages_unacknowledged)),
  number('messages', 'Total', 78, (queue) => count(queue.messages)),
  rates('publish', 'Incoming'),
  rates('deliver_get', 'Delivered'),
  rates('ack', 'Ack'),
  { field: 'type', title: 'Type', width: 78, show: ({ type }) => type },
  {
    field: 'arguments',
    title: 'Features',
    width: 118,
    isUnsorted: true,
    needs: ['durable', 'auto_delete', 'exclusive', 'policy'],
    show: (queue) => <QueueFeatures queue={queue} />,
  },
  {
    ...number<Queue>('consumers', 'Consumers', 100, ({ consumers }) => count(consumers)),
    isExtra: true,
  },
  {
    ...number<Queue>('message_bytes', 'Size', 90, (queue) => bytes(queue.message_bytes)),
    isExtra: true,
  },
  { ...rates('redeliver', 'Redelivered'), isExtra: true },
]

function number<T>(
  field: string,
  title: string,
  width: number,
  show: Column<T>['show'],
): Column<T> {
  return { field, title, width, isNumber: true, show }
}

function rates(
  counter: 'publish' | 'deliver_get' | 'ack' | 'redeliver',
  title: string,
): Column<Queue> {
  return number(
    `message_stats.${counter}_details.rate`,
    title,
    counter === 'ack' ? 76 : 92,
    ({ message_stats: stats }) => rate(stats?.[`${counter}_details`]?.rate),
  )
}
